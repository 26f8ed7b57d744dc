// Turns an inspected container into a Compose service.
import { isDeepStrictEqual } from "node:util";
import type {
  DeviceRequest,
  Healthcheck,
  Mapping,
  Port,
  Service,
  ServiceNetwork,
} from "@flotilla/compose";
import { composeLabel, nameOf } from "../../docker/labels.js";
import type { DockerContainer, DockerHostConfig } from "../../docker/types.js";
import { assignments, isPredefined } from "../groups.js";
import { serviceOf } from "../inventory.js";
import type { Observed } from "../observed.js";
import { bindingsOf } from "../port-addresses.js";
import { DEFAULT_SHM_BYTES, hasUnmaskedPaths } from "../process-drift.js";
import { mountsOf } from "./container-mounts.js";
import { aliasesOf, chosenHostname, chosenName } from "./container-names.js";
import { omit, stated } from "./keys.js";

const ENGINE_LABEL = /^(?:com\.docker\.compose|desktop\.docker)\./;
const LOCAL_LOG_DRIVER = /^(?:json-file|local|journald|none)$/;
const SECURITY_OPTION =
  /^(?:no-new-privileges(?:[:=](?:true|false))?|(?:seccomp|apparmor)[:=]unconfined)$/;

/** A container in Compose's terms. */
export interface ContainerService {
  /** Its volumes and networks have their names in Docker as keys. It lacks the `unsupported` keys. */
  readonly service: Service;
  /** The keys for which the container has a value that Flotilla cannot give it. */
  readonly unsupported: readonly (keyof Service)[];
}

/**
 * Returns the service that creates this container again, without the defaults of its image. `siblings`
 * are the containers of its project, to which it may refer.
 */
export function containerService(
  given: Observed,
  siblings: readonly DockerContainer[],
): ContainerService {
  const observed = given.lacksImage ? { ...given, image: {} } : given;
  const { container, image } = observed;
  const ofImage = Object.keys(image.Volumes ?? {});
  const volumes = mountsOf(container).filter(
    ({ source, type, target }) => source || type !== "volume" || !ofImage.includes(target),
  );
  const service: Service = {
    image: container.Config.Image,
    ...commandKeys(observed),
    ...processKeys(observed),
    ...networkKeys(observed, siblings),
    ...stated<Service>({ volumes, depends_on: dependenciesOf(container) }),
    ...isolationKeys(container.HostConfig, siblings),
    ...limitKeys(container.HostConfig),
  };
  const unsupported = unsupportedKeys(container, service, siblings);
  return { service: omit(service, unsupported), unsupported };
}

/** Names the options of `docker run` that a container has, and that no service can state. */
export function unstatableOptions(container: DockerContainer): string[] {
  const options = {
    "--cpuset-mems": container.HostConfig.CpusetMems,
    "--mac-address": macNetworkOf(container) === undefined && container.Config.MacAddress,
  };
  return Object.keys(stated(options));
}

function commandKeys({ container, image }: Observed): Pick<Service, "command" | "entrypoint"> {
  const { Cmd, Entrypoint } = container.Config;
  const entrypoint = Entrypoint?.filter(Boolean) ?? [];
  const command = Cmd?.length ? Cmd : null;
  // A service's own entrypoint discards the image's command.
  if (!isDeepStrictEqual(entrypoint, image.Entrypoint?.filter(Boolean) ?? []))
    return { entrypoint, command };
  return { entrypoint: null, command: isDeepStrictEqual(command, image.Cmd) ? null : command };
}

function processKeys(observed: Observed): Partial<Service> {
  const { container, image } = observed;
  const { Config, HostConfig } = container;
  const { Name: policy, MaximumRetryCount: retries } = HostConfig.RestartPolicy;
  const labels = assignments(Config.Labels).filter((label) => !ENGINE_LABEL.test(label));
  const { Type: driver = "", Config: options } = HostConfig.LogConfig ?? {};
  const hasLogLimit = options?.["max-size"] !== undefined || options?.["max-file"] !== undefined;
  const keys = stated<Service>({
    container_name: chosenName(container),
    restart: policy !== "no" && (retries ? `${policy}:${retries}` : policy),
    environment: ownEntries(Config.Env ?? [], image.Env ?? []),
    labels: ownEntries(labels, assignments(image.Labels)),
    user: Config.User !== image.User && Config.User,
    working_dir: Config.WorkingDir !== image.WorkingDir && Config.WorkingDir,
    healthcheck: healthcheckOf(observed),
    init: HostConfig.Init,
    tty: Config.Tty,
    stdin_open: Config.OpenStdin,
    stop_signal: Config.StopSignal !== image.StopSignal && Config.StopSignal,
    stop_grace_period: (Config.StopTimeout ?? -1) >= 0 && `${Config.StopTimeout}s`,
    logging: driver === "none" ? { driver } : hasLogLimit && { driver, options },
  });
  // A mask of 0 is a choice too.
  return typeof HostConfig.Umask === "number" ? { ...keys, umask: HostConfig.Umask } : keys;
}

/** Returns the `NAME=VALUE` entries that do not come from the image. The last one of a name counts. */
function ownEntries(entries: readonly string[], inherited: readonly string[]): Mapping {
  const pairs = entries.flatMap((entry) => {
    const [, name, value = ""] = /^([^=]+)=(.*)/s.exec(entry) ?? [];
    return name === undefined ? [] : [[name, value] as const];
  });
  const own = [...new Map(pairs)].filter((pair) => !inherited.includes(pair.join("=")));
  return Object.fromEntries(own.sort(([a], [b]) => a.localeCompare(b)));
}

function healthcheckOf({ container, image }: Observed): Healthcheck {
  const check = container.Config.Healthcheck;
  if (!check || isDeepStrictEqual(check, image.Healthcheck)) return {};
  if (check.Test?.[0] === "NONE") return { disable: true };
  const duration = (ns = 0): string | 0 => ns && (ns % 1e9 ? `${ns / 1e6}ms` : `${ns / 1e9}s`);
  return stated<Healthcheck>({
    test: check.Test,
    interval: duration(check.Interval),
    timeout: duration(check.Timeout),
    start_period: duration(check.StartPeriod),
    start_interval: duration(check.StartInterval),
    retries: check.Retries,
  });
}

function dependenciesOf(container: DockerContainer): Service["depends_on"] {
  const entries = composeLabel(container, "depends_on")?.split(",").filter(Boolean) ?? [];
  const dependencies = entries.sort().map((entry) => {
    const [service, condition = "service_started"] = entry.split(":");
    return [service, { condition, required: true }];
  });
  return Object.fromEntries(dependencies);
}

function networkKeys(observed: Observed, siblings: readonly DockerContainer[]): Partial<Service> {
  const { container, image } = observed;
  const { Config, HostConfig, NetworkSettings } = container;
  if (HostConfig.NetworkMode.startsWith("container:"))
    return { network_mode: namespaceOf(HostConfig.NetworkMode, siblings) };

  const endpoints = Object.entries(NetworkSettings.Networks ?? {});
  const joined = endpoints.filter(([name]) => !isPredefined(name));
  const macOwner = macNetworkOf(container);
  const attachments = joined.map(([name, { Aliases, IPAMConfig, GwPriority }]) => {
    const settings = stated<ServiceNetwork>({
      aliases: aliasesOf(container, Aliases),
      ipv4_address: IPAMConfig?.IPv4Address,
      mac_address: joined.length > 1 && name === macOwner && Config.MacAddress,
      gw_priority: GwPriority,
    });
    return [name, settings] as const;
  });
  const ports = portsOf(container);
  const isImplied = (port: string): boolean =>
    image.ExposedPorts?.[port] !== undefined || HostConfig.PortBindings?.[port] !== undefined;
  return stated<Service>({
    network_mode: attachments.length === 0 && (endpoints[0]?.[0] ?? "none"),
    networks: Object.fromEntries(attachments),
    hostname: chosenHostname(container),
    mac_address: joined.length === 1 && macOwner !== undefined && Config.MacAddress,
    links: linksOf(container, siblings).filter((link) => link !== undefined),
    ports,
    expose: Object.keys(Config.ExposedPorts ?? {}).filter((port) => !isImplied(port)),
    extra_hosts: HostConfig.ExtraHosts?.map((entry) => entry.replace(/[:=]/, "=")).sort(),
    dns: HostConfig.Dns,
    dns_search: HostConfig.DnsSearch,
    dns_opt: HostConfig.DnsOptions,
  });
}

/** Returns the network on which a container has its chosen MAC address, unless that is one of Docker's own. */
function macNetworkOf({ HostConfig, NetworkSettings }: DockerContainer): string | undefined {
  const mode = HostConfig.NetworkMode;
  const endpoints = Object.entries(NetworkSettings.Networks ?? {});
  const first = endpoints.find(([name, { NetworkID }]) => name === mode || NetworkID === mode);
  const [name] = (endpoints.length === 1 ? endpoints[0] : first) ?? [];
  return name === undefined || isPredefined(name) ? undefined : name;
}

function portsOf(container: DockerContainer): Port[] {
  return Object.entries(bindingsOf(container)).flatMap(([port, addresses]) => {
    const [target, protocol = "tcp"] = port.split("/");
    return (addresses ?? []).map(({ HostIp, HostPort }) => {
      const address = stated<Port>({ host_ip: HostIp, published: HostPort });
      return { mode: "ingress", ...address, target: Number(target), protocol };
    });
  });
}

/** Returns a container's links as `SERVICE:ALIAS`. One that leads out of its project is undefined. */
function linksOf(
  { HostConfig, NetworkSettings }: DockerContainer,
  siblings: readonly DockerContainer[],
): (string | undefined)[] {
  const endpoints = Object.values(NetworkSettings.Networks ?? {});
  const links = [HostConfig, ...endpoints].flatMap(({ Links }) => Links ?? []);
  const named = links.map((link) => {
    const [name = "", alias = name] = link.split(":").map((path) => path.replace(/.*\//, ""));
    const target = siblings.find((sibling) => nameOf(sibling) === name);
    return target && `${serviceOf(target)}:${alias}`;
  });
  return [...new Set(named)];
}

/** Returns a namespace as Compose names it. It is "" for one of the container's own. */
function namespaceOf(mode: string | undefined, siblings: readonly DockerContainer[]): string {
  if (mode === undefined || mode === "private" || mode === "shareable") return "";
  const owner = siblings.find((sibling) =>
    [sibling.Id, nameOf(sibling)].some((name) => mode === `container:${name}`),
  );
  return owner ? `service:${serviceOf(owner)}` : mode;
}

function isolationKeys(
  host: DockerHostConfig,
  siblings: readonly DockerContainer[],
): Partial<Service> {
  const devices = host.Devices?.map(({ PathOnHost, PathInContainer, CgroupPermissions }) => ({
    source: PathOnHost,
    target: PathInContainer || PathOnHost,
    permissions: CgroupPermissions || "rwm",
  }));
  const gpus = host.DeviceRequests?.map(({ Driver, Count, DeviceIDs, Capabilities }) =>
    stated<DeviceRequest>({
      driver: Driver,
      count: !DeviceIDs?.length && Count,
      device_ids: DeviceIDs,
      capabilities: Capabilities?.flat(),
    }),
  );
  // Docker adds SELinux labels by itself, and Flotilla's containers have none.
  const options = host.SecurityOpt?.filter((option) => !/^label[:=]/.test(option)) ?? [];
  if (hasUnmaskedPaths(host)) options.push("systempaths=unconfined");
  return stated<Service>({
    privileged: host.Privileged,
    read_only: host.ReadonlyRootfs,
    cap_add: host.CapAdd,
    cap_drop: host.CapDrop,
    security_opt: options,
    cgroup: host.CgroupnsMode === "host" && "host",
    group_add: host.GroupAdd,
    userns_mode: host.UsernsMode,
    pid: namespaceOf(host.PidMode, siblings),
    ipc: namespaceOf(host.IpcMode, siblings),
    sysctls: host.Sysctls,
    tmpfs: Object.entries(host.Tmpfs ?? {}).map((entry) => entry.filter(Boolean).join(":")),
    devices,
    device_cgroup_rules: host.DeviceCgroupRules,
    gpus,
    runtime: !/^(?:io\.containerd\.)?(?:runc|crun)\b/.test(host.Runtime ?? "") && host.Runtime,
  });
}

function limitKeys(host: DockerHostConfig): Partial<Service> {
  const limit = (value: number | null | undefined): number => Math.max(0, value ?? 0);
  const bytes = (value: number | undefined): string | 0 => limit(value) && `${value}`;
  const ulimits = host.Ulimits?.map(({ Name, Soft, Hard }) => [Name, { soft: Soft, hard: Hard }]);
  const hasUnlimitedSwap = limit(host.Memory) > 0 && host.MemorySwap === -1;
  const swap = host.MemorySwap !== 2 * limit(host.Memory) && bytes(host.MemorySwap);
  return stated<Service>({
    mem_limit: bytes(host.Memory),
    mem_reservation: bytes(host.MemoryReservation),
    memswap_limit: hasUnlimitedSwap ? "-1" : swap,
    // Compose rounds the number to single precision.
    cpus: Math.round(limit(host.NanoCpus) / 1e6) / 1e3,
    cpu_shares: limit(host.CpuShares),
    cpu_period: limit(host.CpuPeriod),
    cpu_quota: limit(host.CpuQuota),
    cpuset: host.CpusetCpus,
    pids_limit: limit(host.PidsLimit),
    oom_score_adj: host.OomScoreAdj,
    shm_size: host.ShmSize !== DEFAULT_SHM_BYTES && bytes(host.ShmSize),
    ulimits: Object.fromEntries(ulimits ?? []),
  });
}

function unsupportedKeys(
  container: DockerContainer,
  service: Service,
  siblings: readonly DockerContainer[],
): (keyof Service)[] {
  const { Config, HostConfig: host } = container;
  const { network_mode: network, ipc, pid, runtime, security_opt: options } = service;
  const throttles = [
    host.BlkioWeightDevice,
    host.BlkioDeviceReadBps,
    host.BlkioDeviceWriteBps,
    host.BlkioDeviceReadIOps,
    host.BlkioDeviceWriteIOps,
  ];
  // The services of a pod share their IPC namespace anyway.
  const isOfPod = ipc === network && ipc?.startsWith("service:");
  const tests = {
    blkio_config: host.BlkioWeight || throttles.some((list) => list?.length),
    cgroup_parent: host.CgroupParent,
    cpu_rt_period: host.CpuRealtimePeriod,
    cpu_rt_runtime: host.CpuRealtimeRuntime,
    domainname: Config.Domainname && !network?.startsWith("service:"),
    external_links: linksOf(container, siblings).includes(undefined),
    ipc: ipc && !isOfPod,
    logging: !LOCAL_LOG_DRIVER.test(host.LogConfig?.Type || "local"),
    network_mode: network?.startsWith("container:"),
    pid: pid && pid !== "host",
    runtime: runtime && runtime !== "nvidia",
    security_opt: options?.some((option) => !SECURITY_OPTION.test(option)),
    storage_opt: Object.keys(host.StorageOpt ?? {}).length > 0,
    uts: host.UTSMode,
  } satisfies Partial<Record<keyof Service, unknown>>;
  return (Object.keys(tests) as (keyof typeof tests)[]).filter((key) => tests[key]);
}
