/** Limits on the CPU, memory, tasks and I/O of a group of processes. An absent field means no limit. */
export interface CgroupLimits {
  /** Percent of one CPU: 50 for CPUQuota=50%. */
  readonly cpuQuotaPercent?: number;
  /** The period over which the quota is measured, from 1 to 1000. Default 100. */
  readonly cpuQuotaPeriodMs?: number;
  /** 1 to 10000, default 100. 0 means only idle CPU time. May be fractional if from CPUShares=. */
  readonly cpuWeight?: number;
  /** Numbers and ranges of processors: `0-3,7`. */
  readonly allowedCpus?: string;
  readonly allowedMemoryNodes?: string;
  /** Memory that is never reclaimed. Infinity protects all of it. */
  readonly memoryMinBytes?: number;
  /** Memory that is reclaimed only if no unprotected memory is available. */
  readonly memoryLowBytes?: number;
  /** Above this, processes are throttled and their memory is reclaimed. */
  readonly memoryHighBytes?: number;
  readonly memoryMaxBytes?: number;
  readonly memorySwapMaxBytes?: number;
  readonly tasksMax?: number;
  /** The relative I/O weight, 1 to 10000. Default 100. */
  readonly ioWeight?: number;
  readonly ioDevices?: readonly DeviceLimits[];
}

/** Resource limits and access rules for a group of processes. */
export interface ResourceLimits extends CgroupLimits {
  /** The device nodes that processes may open and create. Default: all. */
  readonly devices?: readonly DeviceAccess[];
  /** The remote addresses that processes may communicate with. */
  readonly addresses?: AddressRules;
  /** The addresses that processes may bind. */
  readonly binds?: BindRules;
}

/** Ranges such as `10.0.0.0/8` and `::1`. An address in neither list is allowed. */
export interface AddressRules {
  /** Takes precedence over the deny list. */
  readonly allowed: readonly string[];
  readonly denied: readonly string[];
}

/** Rules for bind(2). An address in neither list is allowed. */
export interface BindRules {
  /** Takes precedence over the deny list. */
  readonly allowed: readonly BindRule[];
  readonly denied: readonly BindRule[];
}

/** A bind rule. An absent field matches anything. */
export interface BindRule {
  readonly family?: "ipv4" | "ipv6";
  readonly protocol?: "tcp" | "udp";
  /** The first and last port of the range. */
  readonly ports?: readonly [number, number];
}

/** Permissions on device nodes. */
export interface DeviceAccess {
  readonly type: "block" | "char";
  /** Device numbers, as in mknod(2). An absent number matches any. */
  readonly major?: number;
  readonly minor?: number;
  /** A subset of `rwm`: read, write and mknod. */
  readonly rights: string;
}

/** I/O limits for a block device. */
export interface DeviceLimits {
  /** The device node, or a file on the device. */
  readonly path: string;
  readonly weight?: number;
  /** Bytes per second. */
  readonly readBytesMax?: number;
  readonly writeBytesMax?: number;
  readonly readsMax?: number;
  readonly writesMax?: number;
  /** Other groups are throttled if this group's I/O latency exceeds it. */
  readonly latencyTargetMs?: number;
}

/** A group of sandboxes with limits of its own (systemd.slice(5)). */
export interface SliceSpec extends ResourceLimits {
  /** Such as `web.slice`. */
  readonly id: string;
}
