/** How much of the machine processes may take together. */
export interface ResourceLimits {
  /** Percent of one CPU. */
  readonly cpuQuotaPercent?: number;
  /** The time in which the quota is counted; 100 by default, from 1 to 1000. */
  readonly cpuQuotaPeriodMs?: number;
  /** 1 to 10000, 100 where none is asked for; 0: only what nobody else wants. */
  readonly cpuWeight?: number;
  /** Numbers and ranges of processors: `0-3,7`. */
  readonly allowedCpus?: string;
  readonly allowedMemoryNodes?: string;
  /** Memory that is never taken away from them; Infinity: all that they have. */
  readonly memoryMinBytes?: number;
  /** Memory that is taken away only where nobody has any without such a claim. */
  readonly memoryLowBytes?: number;
  /** Above it, processes are slowed down and made to give memory back. */
  readonly memoryHighBytes?: number;
  readonly memoryMaxBytes?: number;
  readonly memorySwapMaxBytes?: number;
  readonly tasksMax?: number;
  /** Of I/O beside others: 1 to 10000, 100 where none is asked for. */
  readonly ioWeight?: number;
  readonly ioDevices?: readonly DeviceLimits[];
  /** The device nodes that they may open and make; all when absent. */
  readonly devices?: readonly DeviceAccess[];
  /** Who may be at the other end of the sockets that they make. */
  readonly addresses?: AddressRules;
  /** What sockets they may bind. */
  readonly binds?: BindRules;
}

/** Ranges such as `10.0.0.0/8` and `::1`. What is in none may be there. */
export interface AddressRules {
  /** These may, whatever else is denied. */
  readonly allowed: readonly string[];
  readonly denied: readonly string[];
}

/** What is in neither list may be bound. */
export interface BindRules {
  /** These may, whatever else is denied. */
  readonly allowed: readonly BindRule[];
  readonly denied: readonly BindRule[];
}

/** What it does not name may be any. */
export interface BindRule {
  readonly family?: "ipv4" | "ipv6";
  readonly protocol?: "tcp" | "udp";
  /** The first and the last. */
  readonly ports?: readonly [number, number];
}

/** Rights on device nodes. */
export interface DeviceAccess {
  readonly type: "block" | "char";
  /** Numbers as of mknod(2); any when absent. */
  readonly major?: number;
  readonly minor?: number;
  /** Some of `rwm`: to read, to write, to make nodes. */
  readonly rights: string;
}

/** What may be taken of a block device. */
export interface DeviceLimits {
  /** Its node, or a file that is on it. */
  readonly path: string;
  readonly weight?: number;
  /** A second. */
  readonly readBytesMax?: number;
  readonly writeBytesMax?: number;
  readonly readsMax?: number;
  readonly writesMax?: number;
  /** Others are slowed down where these processes wait longer. */
  readonly latencyTargetMs?: number;
}

/** A group of sandboxes with limits of its own (systemd.slice(5)). */
export interface SliceSpec extends ResourceLimits {
  /** Such as `web.slice`. */
  readonly id: string;
}
