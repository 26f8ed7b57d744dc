import { parseInteger, parseSize } from "../values/scalars.js";
import { MICROSECONDS_INFINITY, readMicroseconds } from "../values/time-span.js";
import { nextWord } from "../values/words.js";
import { absolute, UNQUOTED } from "./list-types.js";
import { isPlainDevice } from "./plain-lists.js";
import type { ValueContext, ValueType } from "./value-type.js";

/** A per-device setting: a weight, limit, latency or permissions. */
export interface DeviceSetting<T = number | string> {
  readonly device: string;
  readonly value: T;
}

/**
 * Splits a value into its leading device path and the rest. Undefined if a problem was reported.
 */
function split(value: string, context: ValueContext): DeviceSetting<string> | undefined {
  const word = nextWord(value, 0, UNQUOTED);
  if (word === undefined || "problem" in word) {
    return context.report({ message: `${JSON.stringify(value)} does not begin with a device.` });
  }
  const device = context.expand(word.text, { index: word.start, length: word.end - word.start });
  return device === undefined ? undefined : { device, value: value.slice(word.end).trimStart() };
}

function isNormalized(path: string): boolean {
  return !path.split("/").includes("..") && path.length < 4096;
}

/** Builds the type of a `DEVICE VALUE` key, whose value `readValue` parses. */
function perDevice(
  name: string,
  readValue: (value: string) => number | undefined,
  example: string,
): ValueType<readonly DeviceSetting<number>[]> {
  return {
    name: `device and ${name}`,
    empty: "reset",
    list: true,
    read: (value, context) => {
      const found = split(value, context);
      if (found === undefined) return undefined;
      const { device } = found;
      const own = found.value === "" ? undefined : readValue(found.value);
      if (own !== undefined && isNormalized(device)) return [{ device, value: own }];
      const message = `${JSON.stringify(value)} is not a device followed by a ${name}.`;
      return context.report({ message, hint: `Write it as in ${example}.` });
    },
  };
}

/** IODeviceWeight=. */
export const deviceWeight: ValueType<readonly DeviceSetting<number>[]> = perDevice(
  "weight from 1 to 10000",
  (value) => parseInteger(value, 1, 10_000),
  "/dev/sda 200",
);

/** BlockIODeviceWeight=, of cgroup v1. */
export const blockDeviceWeight: ValueType<readonly DeviceSetting<number>[]> = perDevice(
  "weight from 10 to 1000",
  (value) => parseInteger(value, 10, 1000),
  "/dev/sda 500",
);

/** IOReadBandwidthMax= and similar keys. The last limit for a device wins. */
export const deviceLimit: ValueType<readonly DeviceSetting<number>[]> = {
  ...perDevice(
    "limit per second",
    (value) =>
      value === "infinity" ? Number.POSITIVE_INFINITY : parseSize(value, 1000) || undefined,
    "/dev/sda 5M",
  ),
  join: (before = [], next) => [
    ...before.filter(({ device }) => !next.some((one) => one.device === device)),
    ...next,
  ],
};

/** IODeviceLatencyTargetSec=: milliseconds. */
export const deviceLatency: ValueType<readonly DeviceSetting<number>[]> = perDevice(
  "latency",
  (value) => {
    const span = readMicroseconds(value);
    if (typeof span !== "bigint") return undefined;
    return span === MICROSECONDS_INFINITY ? Number.POSITIVE_INFINITY : Number(span) / 1000;
  },
  "/dev/sda 25ms",
);

/**
 * DeviceAllow=: a device node or a `block-…` or `char-…` class, then permissions (default `rwm`).
 */
export const deviceAllow: ValueType<readonly DeviceSetting<string>[]> = {
  name: "device and permissions",
  empty: "reset",
  list: true,
  isPlain: isPlainDevice,
  read: (value, context) => {
    const found = split(value, context);
    if (found === undefined) return undefined;
    const { device, value: rights } = found;
    const isNode =
      /^(\/dev\/|\/run\/systemd\/inaccessible\/)/.test(device) && !device.endsWith("/");
    if (!/^(block|char)-/.test(device) && !(isNode && isNormalized(device))) {
      const message = `${JSON.stringify(device)} is not a device.`;
      return context.report({ message, hint: "Write /dev/sda, block-loop or char-tty." });
    }
    if (/^[rwm]*$/.test(rights)) return [{ device, value: rights || "rwm" }];
    const message = `${JSON.stringify(rights)} is not a valid set of device permissions.`;
    return context.report({ message, hint: "Use r (read), w (write) and m (mknod)." });
  },
};

const ATTACH_TYPES: ReadonlySet<string> = new Set(
  `ingress egress sock_create sock_ops device bind4 bind6 connect4 connect6 post_bind4 post_bind6
   sendmsg4 sendmsg6 sysctl recvmsg4 recvmsg6 getsockopt setsockopt`.split(/\s+/),
);

/** BPFProgram=: `type:path`. */
export const bpfProgram: ValueType<readonly string[]> = {
  name: "type:path of a BPF program",
  empty: "reset",
  list: true,
  read: (value, context) => {
    const colon = value.indexOf(":");
    if (!ATTACH_TYPES.has(value.slice(0, Math.max(0, colon))) || colon === value.length - 1) {
      const message = `${JSON.stringify(value)} is not type:path.`;
      return context.report({ message, hint: `The types are ${[...ATTACH_TYPES].join(", ")}.` });
    }
    const text = context.expand(value.slice(colon + 1));
    const path = text === undefined ? undefined : absolute(text, context);
    return path === undefined ? undefined : [`${value.slice(0, colon)}:${path}`];
  },
};

/** The highest CPU number that systemd accepts. */
const CPU_MAX = 8191;

/** Numbers and ranges such as `0-3,7`, or the keyword `special`. */
function numberSet(name: string, special: string | undefined): ValueType<readonly string[]> {
  return {
    name,
    empty: "reset",
    list: true,
    read: (value, context) => {
      if (value === special) return [value];
      const text = context.expand(value);
      if (text === undefined) return undefined;
      const parts = text.split(/[\s,]+/).filter((part) => part !== "");
      const ranges = parts.map(readRange);
      const bad = parts.find((_, index) => ranges[index] === undefined);
      if (bad === undefined) return ranges as string[];
      const message = `${JSON.stringify(bad)} is not a number or a range.`;
      return context.report({ message, hint: "Write them as 0-3,7." });
    },
  };
}

/** `3` or `0-3`, in decimal digits. */
function readRange(text: string): string | undefined {
  const [from = "", to = from, ...more] = text.split("-");
  const [first, last] = [parseInteger(from, 0, CPU_MAX), parseInteger(to, 0, CPU_MAX)];
  if (more.length > 0 || first === undefined || last === undefined || first > last)
    return undefined;
  return first === last ? String(first) : `${first}-${last}`;
}

/** AllowedCPUs= and AllowedMemoryNodes=. */
export const cpuSet: ValueType<readonly string[]> = numberSet("numbers and ranges", undefined);

/** CPUAffinity=. */
export const cpuAffinity: ValueType<readonly string[]> = numberSet("CPUs, or numa", "numa");

/** NUMAMask=. */
export const numaMask: ValueType<readonly string[]> = numberSet("NUMA nodes, or all", "all");
