import type { DockerDetails } from "./details.js";
import { type DockerFields, each } from "./fields.js";

/** No container has these settings: Flotilla refuses or ignores the keys that would set them. */
const UNSET: DockerFields = {
  ...each("", "ContainerIDFile VolumeDriver Cgroup CgroupParent UTSMode Isolation CpusetMems"),
  ...each(0, "CpuRealtimePeriod CpuRealtimeRuntime CpuCount CpuPercent"),
  ...each(0, "BlkioWeight IOMaximumIOps IOMaximumBandwidth"),
  ...each(null, "BlkioWeightDevice BlkioDeviceReadBps BlkioDeviceWriteBps"),
  ...each(null, "BlkioDeviceReadIOps BlkioDeviceWriteIOps MemorySwappiness"),
  ...each(false, "PublishAllPorts OomKillDisable"),
};

/** Docker's defaults, each under the key of a unit file that overrides it. */
const DEFAULTS: Readonly<Record<string, DockerFields>> = {
  AddDevice: { Devices: null },
  Device: { DeviceRequests: null },
  DeviceRule: { DeviceCgroupRules: null },
  Ulimit: { Ulimits: null },
  NetworkLink: { Links: null },
  Cgroup: { CgroupnsMode: "private" },
  Pod: { IpcMode: "private" },
  UserNS: { UsernsMode: "" },
  Tty: { ConsoleSize: [0, 0] },
};

/** Returns the last value of a key that the Compose converter writes on one line. */
export function settingOf({ content }: DockerDetails, key: string): string | undefined {
  const start = content.lastIndexOf(`\n${key}=`);
  return start === -1 ? undefined : content.slice(start + key.length + 2).split("\n", 1)[0];
}

/** Returns a container's `HostConfig`. */
export function hostConfigObject(details: DockerDetails): DockerFields {
  const { section, networks, isTemporary, mounts } = details;
  const { dns, hosts = [], shmBytes } = section;
  const Privileged = settingOf(details, "Privileged") === "true";
  const named = mounts.filter(({ kind }) => kind === "bind" || kind === "volume");
  return {
    ...UNSET,
    ...defaultsOf(details),
    ...limitsOf(details),
    ...restartPolicyOf(details),
    NetworkMode: networks[0],
    PidMode: settingOf(details, "Pid") ?? "",
    Privileged,
    ReadonlyRootfs: section.readOnly,
    AutoRemove: isTemporary,
    Binds: named.map(
      (mount) => `${mount.source}:${mount.destination}:${mount.readOnly ? "ro" : "rw"}`,
    ),
    CapAdd: Privileged ? null : orNull(section.addedCapabilities?.map(capabilityName)),
    CapDrop: orNull(section.droppedCapabilities?.map(capabilityName)),
    GroupAdd: orNull(section.groups),
    Dns: orNull(dns?.servers),
    DnsOptions: orNull(dns?.options),
    DnsSearch: orNull(dns?.search),
    ExtraHosts: hosts.flatMap(({ names, ip }) => names.map((name) => `${name}:${ip}`)),
    ...(shmBytes !== undefined && { ShmSize: shmBytes }),
    // As with this driver, only the API can read the logs.
    LogConfig: { Type: "local", Config: {} },
  };
}

/** Returns the settings that are reported only while they have their defaults. */
function defaultsOf(details: DockerDetails): DockerFields {
  const isUnset = (key: string): boolean => settingOf(details, key) === undefined;
  const fields: Record<string, unknown> = {};
  for (const [key, defaults] of Object.entries(DEFAULTS)) {
    if (isUnset(key)) Object.assign(fields, defaults);
  }

  if (isUnset("SeccompProfile") && settingOf(details, "NoNewPrivileges") === "false") {
    fields["SecurityOpt"] = null;
  }
  return fields;
}

function limitsOf(details: DockerDetails): DockerFields {
  const numberOf = (key: string): number => Number(settingOf(details, key)) || 0;
  const Memory = numberOf("MemoryMax");
  const limitsSwap = settingOf(details, "MemorySwapMax") !== undefined;
  return {
    Memory,
    MemoryReservation: numberOf("MemoryLow"),
    ...((limitsSwap || Memory === 0) && { MemorySwap: Memory + numberOf("MemorySwapMax") }),
    // `NanoCpus` also stands for a quota and its period.
    NanoCpus: Math.round(Number.parseFloat(settingOf(details, "CPUQuota") ?? "0") * 1e7),
    CpuQuota: 0,
    CpuPeriod: 0,
    // 1024 shares are a weight of 100.
    CpuShares: Math.round((numberOf("CPUWeight") * 1024) / 100),
    CpusetCpus: settingOf(details, "AllowedCPUs") ?? "",
    PidsLimit: numberOf("TasksMax") || null,
    OomScoreAdj: numberOf("OOMScoreAdjust"),
  };
}

function restartPolicyOf(details: DockerDetails): DockerFields {
  const { declared } = details;
  const restart = settingOf(details, "Restart") ?? "no";
  // The unit alone does not tell `always` from `unless-stopped`.
  if (restart === "always" && declared === undefined) return {};

  const Name = restart === "always" && declared?.unlessStopped ? "unless-stopped" : restart;
  const starts = Number(settingOf(details, "StartLimitBurst") ?? 1);
  return { RestartPolicy: { Name, MaximumRetryCount: restart === "no" ? 0 : starts - 1 } };
}

function capabilityName(given: string): string {
  const name = given.toUpperCase();
  return name === "ALL" || name.startsWith("CAP_") ? name : `CAP_${name}`;
}

/** Go sends a list that was never set as null. */
function orNull(list: readonly string[] = []): readonly string[] | null {
  return list.length > 0 ? list : null;
}
