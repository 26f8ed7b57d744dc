import { MASKED_KERNEL_PATHS, READONLY_KERNEL_PATHS } from "@flotilla/internal";
import type { DockerDetails } from "./details.js";
import { type DockerFields, each, orNull } from "./fields.js";

/** No container has these settings: Flotilla refuses or ignores the keys that would set them. */
const UNSET: DockerFields = {
  ...each("", "ContainerIDFile VolumeDriver Cgroup CgroupParent UTSMode Isolation CpusetMems"),
  ...each(0, "CpuRealtimePeriod CpuRealtimeRuntime CpuCount CpuPercent"),
  ...each(0, "BlkioWeight IOMaximumIOps IOMaximumBandwidth"),
  ...each(null, "BlkioWeightDevice BlkioDeviceReadBps BlkioDeviceWriteBps"),
  ...each(null, "BlkioDeviceReadIOps BlkioDeviceWriteIOps MemorySwappiness"),
  ...each(false, "PublishAllPorts OomKillDisable"),
  ConsoleSize: [0, 0],
};

const DEFAULT_SHM_BYTES = 64 * 1024 * 1024;

/** Returns all values of a key that the Compose converter writes on one line. */
export function settingsOf({ content }: DockerDetails, key: string): string[] {
  const [, ...rests] = content.split(`\n${key}=`);
  return rests.flatMap((rest) => rest.split("\n", 1));
}

/** Returns the last of {@link settingsOf}. */
export function settingOf(details: DockerDetails, key: string): string | undefined {
  return settingsOf(details, key).at(-1);
}

/** Returns a container's `HostConfig`. */
export function hostConfigObject(details: DockerDetails): DockerFields {
  const { section, networks, isTemporary, mounts } = details;
  const { dns, hosts = [] } = section;
  const Privileged = settingOf(details, "Privileged") === "true";
  const named = mounts.filter(({ kind }) => kind === "bind" || kind === "volume");
  return {
    ...UNSET,
    ...namespacesOf(details),
    ...devicesOf(details),
    ...limitsOf(details),
    ...restartPolicyOf(details),
    NetworkMode: networks[0],
    // As in Docker, links belong to the endpoints, except on the default network.
    Links: networks.includes("bridge") ? orNull(settingsOf(details, "NetworkLink")) : null,
    Privileged,
    SecurityOpt: orNull(securityOptionsOf(details)),
    MaskedPaths: Privileged ? [] : MASKED_KERNEL_PATHS,
    ReadonlyPaths: Privileged ? [] : READONLY_KERNEL_PATHS,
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
    // As with the driver `local`, only the API can read the logs.
    LogConfig: { Type: section.discardsOutput ? "none" : "local", Config: {} },
  };
}

function namespacesOf(details: DockerDetails): DockerFields {
  const isInPod = details.unit.pod !== undefined;
  return {
    PidMode: settingOf(details, "Pid") ?? "",
    CgroupnsMode: settingOf(details, "Cgroup") ?? "private",
    UsernsMode: settingOf(details, "UserNS") === "host" ? "host" : "",
    IpcMode: isInPod ? "shareable" : "private",
    // Only the pod's file has the size of its /dev/shm.
    ...(!isInPod && { ShmSize: details.section.shmBytes ?? DEFAULT_SHM_BYTES }),
  };
}

function devicesOf(details: DockerDetails): DockerFields {
  const { devices = [], cdiDevices = [] } = details.section;
  const nodes = devices.map(({ source, destination, readOnly }) => ({
    PathOnHost: source,
    PathInContainer: destination,
    CgroupPermissions: readOnly ? "r" : "rwm",
  }));
  const request = {
    Driver: "cdi",
    Count: 0,
    DeviceIDs: cdiDevices,
    Capabilities: null,
    Options: null,
  };
  return {
    Devices: orNull(nodes),
    DeviceRequests: cdiDevices.length > 0 ? [request] : null,
    DeviceCgroupRules: orNull(settingsOf(details, "DeviceRule")),
  };
}

function securityOptionsOf(details: DockerDetails): string[] {
  const options: string[] = [];
  if (settingOf(details, "NoNewPrivileges") !== "false") options.push("no-new-privileges:true");
  if (settingOf(details, "SeccompProfile") === "unconfined") options.push("seccomp:unconfined");
  return options;
}

/** Converts `NAME=SOFT[:HARD]`. */
function ulimitObject(text: string): DockerFields {
  const [Name, soft, hard = soft] = text.split(/[=:]/);
  return { Name, Hard: Number(hard), Soft: Number(soft) };
}

function limitsOf(details: DockerDetails): DockerFields {
  const numberOf = (key: string): number => Number(settingOf(details, key)) || 0;
  const Memory = numberOf("MemoryMax");
  const limitsSwap = settingOf(details, "MemorySwapMax") !== undefined;
  return {
    Memory,
    MemoryReservation: numberOf("MemoryLow"),
    // -1 stands for a memory limit with unlimited swap.
    MemorySwap: limitsSwap || Memory === 0 ? Memory + numberOf("MemorySwapMax") : -1,
    // `NanoCpus` also stands for a quota and its period.
    NanoCpus: Math.round(Number.parseFloat(settingOf(details, "CPUQuota") ?? "0") * 1e7),
    CpuQuota: 0,
    CpuPeriod: 0,
    // 1024 shares are a weight of 100.
    CpuShares: Math.round((numberOf("CPUWeight") * 1024) / 100),
    CpusetCpus: settingOf(details, "AllowedCPUs") ?? "",
    PidsLimit: numberOf("TasksMax") || null,
    Ulimits: orNull(settingsOf(details, "Ulimit").map(ulimitObject)),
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
