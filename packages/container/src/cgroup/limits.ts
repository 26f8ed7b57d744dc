import { addressProgram } from "../bpf/addresses.js";
import { bindProgram } from "../bpf/binds.js";
import { deviceProgram } from "../bpf/devices.js";
import type { ResourceLimits } from "../runtime.js";
import { type DeviceNumbers, deviceLimits, ioWeight } from "./io-limits.js";
import type { Controller, Limit, Writes } from "./limit.js";

/** The controller and the writes for each field of a specification. */
type LimitKinds = {
  readonly [name in Exclude<keyof ResourceLimits, "cpuQuotaPeriodMs" | "ioDevices">]-?: readonly [
    Controller,
    (value: NonNullable<ResourceLimits[name]>, spec: ResourceLimits) => Writes,
  ];
};

/** A pseudo-file: the helper attaches the content as an eBPF program. */
const PROGRAM = "program";

/** The kernel's default CPU quota period, and its bounds. */
const PERIOD_US = 100_000;
const PERIOD_MIN_US = 1_000;
const PERIOD_MAX_US = 1_000_000;
/** The kernel refuses smaller quotas. */
const QUOTA_MIN_US = 1_000;

const whole = (value: number): string => String(Math.floor(value));
const within = (low: number, high: number, value: number): string =>
  whole(Math.min(high, Math.max(low, value)));
/** Formats a memory protection. Infinity becomes null when a specification is saved as JSON. */
const claim = (bytes: number): string => (Number.isFinite(bytes) ? whole(bytes) : "max");

function quota(percent: number, { cpuQuotaPeriodMs }: ResourceLimits): readonly [number, number] {
  const wanted = cpuQuotaPeriodMs === undefined ? PERIOD_US : cpuQuotaPeriodMs * 1000;
  // As in systemd, lengthen the period until the minimum quota does not exceed the request.
  const shortest = Math.max(PERIOD_MIN_US, Math.floor((QUOTA_MIN_US * 100) / percent));
  const period = Math.min(PERIOD_MAX_US, Math.max(shortest, Math.round(wanted)));
  return [Math.max(QUOTA_MIN_US, Math.round((percent * period) / 100)), period];
}

const KINDS: LimitKinds = {
  cpuQuotaPercent: [
    "cpu",
    (percent, spec) => {
      const [most, period] = quota(percent, spec);
      return {
        v2: [["cpu.max", `${most} ${period}`]],
        v1: [
          ["cpu.cfs_period_us", `${period}`],
          ["cpu.cfs_quota_us", `${most}`],
        ],
      };
    },
  ],
  cpuWeight: [
    "cpu",
    (weight) => ({
      v2: [weight === 0 ? ["cpu.idle", "1"] : ["cpu.weight", within(1, 10_000, weight)]],
      // As systemd: weight 100 is 1024 shares.
      v1: [["cpu.shares", within(2, 262_144, (weight * 1024) / 100)]],
    }),
  ],
  allowedCpus: ["cpuset", (ranges) => ({ v2: [["cpuset.cpus", ranges]] })],
  allowedMemoryNodes: ["cpuset", (ranges) => ({ v2: [["cpuset.mems", ranges]] })],
  memoryMinBytes: ["memory", (bytes) => ({ v2: [["memory.min", claim(bytes)]] })],
  memoryLowBytes: ["memory", (bytes) => ({ v2: [["memory.low", claim(bytes)]] })],
  memoryMaxBytes: [
    "memory",
    (bytes) => ({
      v2: [["memory.max", whole(bytes)]],
      v1: [["memory.limit_in_bytes", whole(bytes)]],
    }),
  ],
  memoryHighBytes: ["memory", (bytes) => ({ v2: [["memory.high", whole(bytes)]] })],
  memorySwapMaxBytes: ["memory", (bytes) => ({ v2: [["memory.swap.max", whole(bytes)]] })],
  tasksMax: [
    "pids",
    (tasks) => ({ v2: [["pids.max", whole(tasks)]], v1: [["pids.max", whole(tasks)]] }),
  ],
  ioWeight: ["blkio", (weight) => ioWeight(weight)],
  devices: ["bpf", (allowed) => ({ v2: [[PROGRAM, deviceProgram(allowed)]] })],
  binds: [
    "bpf",
    (rules) => ({
      v2: [
        [PROGRAM, bindProgram(rules, "bind4")],
        [PROGRAM, bindProgram(rules, "bind6")],
      ],
    }),
  ],
  addresses: [
    "bpf",
    (rules) => ({
      v2: [
        [PROGRAM, addressProgram(rules, "ingress")],
        [PROGRAM, addressProgram(rules, "egress")],
      ],
    }),
  ],
};

/** The fields for which Infinity means full protection, not the absence of a limit. */
const CLAIMS: ReadonlySet<string> = new Set(["memoryMinBytes", "memoryLowBytes"]);

/** Returns the limits of a specification. `numbers` maps its device paths to disks. */
export function limitsOf(spec: ResourceLimits, numbers: DeviceNumbers = new Map()): Limit[] {
  const limits = Object.entries(KINDS).flatMap(([name, [controller, writes]]) => {
    const value = spec[name as keyof LimitKinds];
    const isNone = value === Number.POSITIVE_INFINITY && !CLAIMS.has(name);
    if (value === undefined || isNone) return [];
    return { name, controller, ...writes(value as never, spec) };
  });
  return [...limits, ...deviceLimits(spec.ioDevices ?? [], numbers)];
}
