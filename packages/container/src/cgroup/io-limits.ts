import type { DeviceLimits } from "../runtime.js";
import type { Limit, Write, Writes } from "./limit.js";

/** Disks as `major:minor`, by path. Paths without a known disk are omitted. */
export type DeviceNumbers = ReadonlyMap<string, string>;

/**
 * Returns the writes for an I/O weight, which needs iocost (io.weight) or BFQ (its own files).
 * Without a device, it sets the default weight.
 */
export function ioWeight(weight: number, device?: string): Writes {
  const own = device === undefined ? "" : `${device} `;
  const bfq = `${own}${bfqWeight(weight)}`;
  return {
    v2: [
      ["io.weight", `${own || "default "}${weight}`],
      ["io.bfq.weight", bfq],
    ],
    v1: [[device === undefined ? "blkio.bfq.weight" : "blkio.bfq.weight_device", bfq]],
  };
}

/** Scales a weight to BFQ's maximum of 1000. As in systemd, the default of 100 is preserved. */
function bfqWeight(weight: number): number {
  return weight <= 100 ? weight : 100 + Math.floor(((weight - 100) * 900) / 9900);
}

/** Returns each device's limits. A device without a number gets no writes in v1 or v2. */
export function deviceLimits(devices: readonly DeviceLimits[], numbers: DeviceNumbers): Limit[] {
  return devices.flatMap((device) => {
    const { path, weight, latencyTargetMs } = device;
    const number = numbers.get(path);
    const limit = (name: string, writes: (number: string) => Writes): Limit => ({
      name: `${name} of ${path}`,
      controller: "blkio",
      ...(number !== undefined && writes(number)),
    });
    const throttles = THROTTLES.filter(([name]) => device[name] !== undefined);
    return [
      ...(weight === undefined ? [] : [limit("ioWeight", (own) => ioWeight(weight, own))]),
      ...(throttles.length === 0 ? [] : [limit("ioMax", (own) => throttle(device, own))]),
      ...(latencyTargetMs === undefined
        ? []
        : [limit("ioLatencyTarget", (own) => latency(latencyTargetMs, own))]),
    ];
  });
}

const THROTTLES = [
  ["readBytesMax", "rbps", "read_bps"],
  ["writeBytesMax", "wbps", "write_bps"],
  ["readsMax", "riops", "read_iops"],
  ["writesMax", "wiops", "write_iops"],
] as const;

function throttle(device: DeviceLimits, number: string): Writes {
  const v2 = THROTTLES.map(([name, key]) => `${key}=${device[name] ?? "max"}`);
  return {
    v2: [["io.max", [number, ...v2].join(" ")]],
    v1: THROTTLES.flatMap(([name, , file]): Write[] => {
      const most = device[name];
      return most === undefined ? [] : [[`blkio.throttle.${file}_device`, `${number} ${most}`]];
    }),
  };
}

function latency(targetMs: number, number: string): Writes {
  return { v2: [["io.latency", `${number} target=${Math.round(targetMs * 1000)}`]] };
}
