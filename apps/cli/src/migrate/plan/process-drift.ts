// Compares the limits and the isolation of a service with those of its container.
import { posix } from "node:path";
import type { Service } from "@flotilla/compose";
import type { DockerHostConfig } from "../docker/types.js";

/** The size of /dev/shm if nothing sets another. */
export const DEFAULT_SHM_BYTES: number = 64 * 2 ** 20;

/** By Compose key, the value that the file gives and the one that the container has. */
export type Comparisons = Record<string, readonly [wanted: unknown, actual: unknown]>;

/** Returns the memory limits of both. */
export function memoryLimitsOf(service: Service, host: DockerHostConfig): Comparisons {
  const { limits, reservations } = service.deploy?.resources ?? {};
  const memory = limit(limits?.memory) || limit(service.mem_limit);
  const reservation = limit(reservations?.memory) || limit(service.mem_reservation);
  // Without a limit of its own, swap is twice the memory, or unlimited if the kernel cannot count it.
  const swap = limit(host.MemorySwap);
  const isDefaultSwap = swap === 0 || swap === 2 * limit(host.Memory);
  const wantedSwap = service.memswap_limit ?? (isDefaultSwap ? swap : 0);

  return {
    "memory limit": [memory, limit(host.Memory)],
    "memory reservation": [reservation, limit(host.MemoryReservation)],
    memswap_limit: [swap && limit(wantedSwap), swap],
  };
}

/** Returns the other limits of both. */
export function limitsOf(service: Service, host: DockerHostConfig): Comparisons {
  const { limits } = service.deploy?.resources ?? {};
  const cpus = limits?.cpus || service.cpus || 0;
  const names = [
    ...Object.keys(service.ulimits ?? {}),
    ...(host.Ulimits ?? []).map(({ Name }) => Name),
  ];
  const ulimits = names.map((name) => {
    const value = service.ulimits?.[name];
    const wanted = typeof value === "number" ? { soft: value, hard: value } : value;
    const actual = host.Ulimits?.find(({ Name }) => Name === name);
    const pair = [
      wanted && [wanted.soft ?? 0, wanted.hard ?? 0],
      actual && [actual.Soft, actual.Hard],
    ];
    return [`ulimit ${name}`, pair] as const;
  });

  return {
    // Compose rounds the number to single precision.
    cpus: [Math.round(cpus * 1e3), Math.round(limit(host.NanoCpus) / 1e6)],
    cpu_shares: [limit(service.cpu_shares), limit(host.CpuShares)],
    cpu_period: [limit(service.cpu_period), limit(host.CpuPeriod)],
    cpu_quota: [limit(service.cpu_quota), limit(host.CpuQuota)],
    cpuset: [service.cpuset ?? "", host.CpusetCpus ?? ""],
    "pids limit": [limit(limits?.pids) || limit(service.pids_limit), limit(host.PidsLimit)],
    oom_score_adj: [service.oom_score_adj ?? 0, host.OomScoreAdj ?? 0],
    shm_size: [
      limit(service.shm_size) || DEFAULT_SHM_BYTES,
      limit(host.ShmSize) || DEFAULT_SHM_BYTES,
    ],
    ...Object.fromEntries(ulimits),
  };
}

/** Returns the namespaces, security options, groups and temporary file systems of both. */
export function isolationOf(service: Service, host: DockerHostConfig): Comparisons {
  const wantedOptions = securityOptions(service.security_opt);
  const actualOptions = securityOptions(host.SecurityOpt);
  // Docker turns SELinux labels off by itself for these, and gives a joining container those of the owner.
  const sharesNamespace = [host.PidMode, host.IpcMode].some((mode) => namespaceOf(mode) !== "");
  for (const option of host.Privileged || sharesNamespace ? actualOptions : []) {
    if (option.startsWith("label=")) wantedOptions.add(option);
  }
  // Compose applies this option itself, by masking no path.
  if (wantedOptions.delete("systempaths=unconfined") && host.MaskedPaths?.length)
    actualOptions.add("systempaths=confined");
  // Without the mode, the daemon's default cannot be told from a choice.
  const wantsHostCgroups = Boolean(host.CgroupnsMode) && service.cgroup === "host";

  const shortTmpfs = Object.entries(host.Tmpfs ?? {}).map((entry) => entry.join(":"));
  const wantedMounts = (service.volumes ?? []).filter(({ type }) => type === "tmpfs");
  const actualMounts = (host.Mounts ?? []).filter(({ Type }) => Type === "tmpfs");
  const wantedTmpfs = [
    ...(service.tmpfs ?? []),
    ...wantedMounts.map(({ target, tmpfs }) => `${target}:${limit(tmpfs?.size)}`),
  ];
  const actualTmpfs = [
    ...shortTmpfs,
    ...actualMounts.map(
      ({ Target, TmpfsOptions }) => `${Target}:${limit(TmpfsOptions?.SizeBytes)}`,
    ),
  ];

  return {
    security_opt: [wantedOptions, actualOptions],
    cgroup: [wantsHostCgroups, host.CgroupnsMode === "host"],
    pid: [namespaceOf(service.pid), namespaceOf(host.PidMode)],
    ipc: [namespaceOf(service.ipc), namespaceOf(host.IpcMode)],
    runtime: [service.runtime === "nvidia" || host.Runtime !== "nvidia", true],
    userns_mode: [service.userns_mode ?? "", host.UsernsMode ?? ""],
    device_cgroup_rules: [new Set(service.device_cgroup_rules), new Set(host.DeviceCgroupRules)],
    group_add: [new Set(service.group_add), new Set(host.GroupAdd)],
    tmpfs: [new Set(wantedTmpfs.map(tmpfsOf)), new Set(actualTmpfs.map(tmpfsOf))],
  };
}

/** Tells whether a container has `systempaths=unconfined`, which Docker records only by its effect. */
export function hasUnmaskedPaths({ MaskedPaths, Privileged }: DockerHostConfig): boolean {
  return !Privileged && MaskedPaths?.length === 0;
}

/** Returns 0 for each way to say "no limit". */
function limit(value: number | string | null | undefined): number {
  return Math.max(0, Number(value ?? 0));
}

/** Returns "" for a namespace of the container's own. Docker's settings choose whether others may join that. */
function namespaceOf(mode = ""): string {
  if (mode === "private" || mode === "shareable") return "";
  return mode.replace(/^(?:service|container):.*/, "container");
}

/** Docker stores the content of a seccomp profile, whereas the file has its path. */
function securityOptions(options: readonly string[] | null | undefined): Set<string> {
  const normalized = (options ?? []).map((option) =>
    option
      .replace(/^([\w-]+):/, "$1=")
      .replace(/^no-new-privileges$/, "$&=true")
      .replace(/^seccomp=(?!unconfined$|builtin$).*/s, "seccomp=profile"),
  );
  return new Set(normalized);
}

function tmpfsOf(entry: string): string {
  const [path = "", ...options] = entry.split(":");
  return `${posix.resolve("/", path)}:${options.join(":")}`;
}
