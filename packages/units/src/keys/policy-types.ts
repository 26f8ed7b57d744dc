import { parseBoolean, parsePercent } from "../values/scalars.js";
import { MICROSECONDS_INFINITY, readNanoseconds } from "../values/time-span.js";
import { BARE, listOf, place, UNQUOTED, union } from "./list-types.js";
import { isPlainBusName } from "./plain-lists.js";
import { integer, oneOf, oneOfOrBoolean, oneOfOrNumber } from "./scalar-types.js";
import type { ValueContext, ValueType } from "./value-type.js";

export const protectHome: ValueType<string> = oneOfOrBoolean("home protection mode", [
  "no",
  "yes",
  "read-only",
  "tmpfs",
]);
export const protectSystem: ValueType<string> = oneOfOrBoolean("system protection mode", [
  "no",
  "yes",
  "full",
  "strict",
]);
export const preserveMode: ValueType<string> = oneOfOrBoolean("directory preserve mode", [
  "no",
  "yes",
  "restart",
]);
export const keyringMode: ValueType<string> = oneOf("keyring mode", [
  "inherit",
  "private",
  "shared",
]);
export const protectProc: ValueType<string> = oneOf("/proc protection mode", [
  "default",
  "noaccess",
  "invisible",
  "ptraceable",
]);
export const procSubset: ValueType<string> = oneOf("/proc subset", ["all", "pid"]);
export const utmpMode: ValueType<string> = oneOf("utmp mode", ["init", "login", "user"]);
export const mountFlags: ValueType<string> = oneOf(
  "mount propagation",
  ["shared", "slave", "private"],
  "reset",
);

const ioClasses = oneOfOrNumber(
  "I/O scheduling class",
  { none: 0, realtime: 1, "best-effort": 2, idle: 3 },
  8,
  "reset",
);
/** IOSchedulingClass=. The kernel treats `none` as best-effort. */
export const ioClass: ValueType<string> = {
  ...ioClasses,
  read: (value, context) => {
    const word = ioClasses.read(value, context);
    return word === "none" ? "best-effort" : word;
  },
};
export const ioPriority: ValueType<number> = integer("I/O priority", 0, 7, "reset");
export const cpuPolicy: ValueType<string> = oneOfOrNumber(
  "CPU scheduling policy",
  { other: 0, batch: 3, idle: 5, fifo: 1, rr: 2 },
  0x7fff_ffff,
  "reset",
);
export const cpuPriority: ValueType<number> = integer("CPU priority", 0, 99);
export const numaPolicy: ValueType<string> = oneOf(
  "NUMA policy",
  ["default", "preferred", "bind", "interleave", "local"],
  "reset",
);

/** syslog(3)'s facilities; systemd takes their numbers, too. */
export const logFacility: ValueType<string> = oneOfOrNumber(
  "log facility",
  {
    kern: 0,
    user: 1,
    mail: 2,
    daemon: 3,
    auth: 4,
    syslog: 5,
    lpr: 6,
    news: 7,
    uucp: 8,
    cron: 9,
    authpriv: 10,
    ftp: 11,
    local0: 16,
    local1: 17,
    local2: 18,
    local3: 19,
    local4: 20,
    local5: 21,
    local6: 22,
    local7: 23,
  },
  127,
);

export const oomPolicy: ValueType<string> = oneOf("OOM policy", ["continue", "stop", "kill"]);
export const oomPreference: ValueType<string> = oneOf("OOM preference", ["none", "avoid", "omit"]);

/** True if systemd-oomd can manage this unit type. Otherwise reports that the key has no effect. */
function isWatched(context: ValueContext): boolean {
  if (["service", "slice", "scope"].includes(context.unit.type)) return true;
  const message = `${context.key}= has no effect in a ${context.unit.type} unit.`;
  context.report({ message, hint: "It applies to services, slices and scopes." });
  return false;
}

const managedModes = oneOf("pressure handling mode", ["auto", "kill"], "reset");

/** ManagedOOMSwap= and ManagedOOMMemoryPressure=. */
export const managedOom: ValueType<string> = {
  name: managedModes.name,
  empty: "reset",
  list: false,
  words: ["auto", "kill"],
  read: (value, context) => (isWatched(context) ? managedModes.read(value, context) : undefined),
};

/** ManagedOOMMemoryPressureLimit=. */
export const pressureLimit: ValueType<number> = {
  name: "percentage",
  empty: "reset",
  list: false,
  read: (value, context) => {
    if (!isWatched(context)) return undefined;
    const percent = parsePercent(value);
    if (percent !== undefined && percent <= 100) return percent;
    return context.report({ message: `${JSON.stringify(value)} is not a percentage up to 100%.` });
  },
};

const CONTROLLERS: ReadonlySet<string> = new Set(
  `cpu cpuacct cpuset io blkio memory devices pids bpf-firewall bpf-devices bpf-foreign
   bpf-socket-bind bpf-restrict-network-interfaces`.split(/\s+/),
);

const controllers = listOf<string>(
  "controllers",
  (word, context, at) => {
    if (CONTROLLERS.has(word)) return word;
    const message = `${JSON.stringify(word)} is not a cgroup controller.`;
    const hint = `Valid values: ${[...CONTROLLERS].join(", ")}.`;
    return context.report({ message, hint, ...place(at) });
  },
  { words: UNQUOTED, names: CONTROLLERS },
);

/** The controllers that Delegate=yes delegates. */
const DELEGATED: readonly string[] = ["cpu", "cpuset", "io", "memory", "pids"];

/** Delegate=: a boolean or a list of controllers. The result is the delegated controllers. */
export const delegate: ValueType<readonly string[]> = {
  ...controllers,
  name: "boolean, or controllers",
  names: ["yes", "no", ...CONTROLLERS],
  empty: "read",
  read: (value, context) => {
    const { type } = context.unit;
    if (type !== "service" && type !== "scope") {
      const message = `Delegate= has no effect in a ${type} unit.`;
      return context.report({ message, hint: "It applies to services and scopes." });
    }
    const flag = parseBoolean(value);
    if (flag !== undefined) return [flag ? "yes" : "no"];
    return controllers.read(value, context);
  },
  join: (before = [], next) => {
    if (next[0] === "no") return undefined;
    if (next[0] === "yes") return DELEGATED;
    return next.length === 0 ? next : union(before, next);
  },
};

/** DisableControllers=: names that systemd does not know are skipped, as long as it knows one. */
export const disabledControllers: ValueType<readonly string[]> = {
  ...controllers,
  read: (value, context) => {
    const known = value.split(/\s+/).filter((word) => CONTROLLERS.has(word));
    return known.length > 0 ? known : controllers.read(value, context);
  },
  join: union,
};

const DUMPED: ReadonlySet<string> = new Set(
  `default all private-anonymous shared-anonymous private-file-backed shared-file-backed elf-headers
   private-huge shared-huge private-dax shared-dax`.split(/\s+/),
);

/** CoredumpFilter=: memory mapping types, or a hexadecimal mask. */
export const coredumpFilter: ValueType<readonly string[]> = listOf(
  "memory mapping types",
  (word, context, at) => {
    if (DUMPED.has(word) || /^(0x)?[0-9a-f]{1,16}$/i.test(word)) return word;
    const message = `${JSON.stringify(word)} is not a memory mapping type.`;
    return context.report({
      message,
      hint: `Valid values: ${[...DUMPED].join(", ")}.`,
      ...place(at),
    });
  },
  { words: BARE, names: DUMPED },
);

/** TimerSlackNSec=: a time span whose default unit is nanoseconds. */
export const nanoseconds: ValueType<number> = {
  name: "time span in nanoseconds",
  empty: "refuse",
  list: false,
  read: (value, context) => {
    const span = readNanoseconds(value);
    if (span === MICROSECONDS_INFINITY) return Number.POSITIVE_INFINITY;
    if (typeof span === "bigint") return Number(span);
    const message = `${JSON.stringify(value)} is not a time span.`;
    return context.report({ message, hint: "Write it as 50000, 50us or 1ms." });
  },
};

const SHARES = { min: 2, max: 262_144 };

/** CPUShares=, of cgroup v1. */
export const cpuShares: ValueType<number> = integer("share", SHARES.min, SHARES.max, "reset");

/** LogNamespace=: the name of a journal namespace. */
export const logNamespace: ValueType<string> = {
  name: "log namespace name",
  empty: "reset",
  list: false,
  read: (value, context) => {
    const name = context.expand(value);
    if (name === undefined || /^(?!\.\.?$)[A-Za-z0-9:_.@-]{1,222}$/.test(name)) return name;
    const message = `${JSON.stringify(name)} is not a valid log namespace name.`;
    return context.report({ message, hint: "Use letters, digits and : _ . -." });
  },
};

/** RebootArgument=: an ASCII string passed to the kernel. */
export const rebootArgument: ValueType<string> = {
  name: "reboot argument",
  empty: "reset",
  list: false,
  read: (value, context) => {
    const text = context.expand(value);
    if (text === undefined || (!/[^\p{ASCII}]/u.test(text) && text.length <= 255)) return text;
    const message = `${JSON.stringify(text)} is not a valid reboot argument.`;
    return context.report({ message, hint: "Use at most 255 ASCII characters." });
  },
};

/** BusName=: `org.example.Name`. */
export const busName: ValueType<string> = {
  name: "D-Bus name",
  empty: "refuse",
  list: false,
  isPlain: isPlainBusName,
  read: (value, context) => {
    const name = context.expand(value);
    const good = /^(:[\w-]+(\.[\w-]+)+|[A-Za-z_-][\w-]*(\.[A-Za-z_-][\w-]*)+)$/;
    if (name === undefined || (good.test(name) && name.length <= 255)) return name;
    const message = `${JSON.stringify(name)} is not a D-Bus name.`;
    return context.report({ message, hint: "Use dot-separated elements, as in org.example.Name." });
  },
};

export const socketProtocol: ValueType<string> = oneOf("protocol", ["udplite", "sctp"]);
const waysToBind = oneOfOrBoolean("socket bind mode", ["default", "both", "ipv6-only"]);
/** BindIPv6Only=. As a boolean, yes means `ipv6-only` and no means `both`. */
export const bindIpv6Only: ValueType<string> = {
  ...waysToBind,
  read: (value, context) => {
    const word = waysToBind.read(value, context);
    return word === "yes" ? "ipv6-only" : word === "no" ? "both" : word;
  },
};
export const ipTos: ValueType<string> = oneOfOrNumber(
  "IP type of service",
  { "low-delay": 16, throughput: 8, reliability: 4, "low-cost": 2 },
  255,
  "reset",
);
const timestamps = oneOfOrBoolean("timestamp precision", [
  "off",
  "us",
  "usec",
  "µs",
  "μs",
  "ns",
  "nsec",
]);
/** Timestamping=: `off`, `us` or `ns`. */
export const timestamping: ValueType<string> = {
  ...timestamps,
  read: (value, context) => {
    const word = timestamps.read(value, context);
    if (word === undefined) return undefined;
    if (word === "no" || word === "off") return "off";
    return word === "yes" || word.startsWith("n") ? "ns" : "us";
  },
};
/** A C `int`. */
export const int: ValueType<number> = integer("whole number", -0x8000_0000, 0x7fff_ffff);
/** A C `long`. Beyond 2^53, the last digits are not exact. */
export const long: ValueType<number> = integer("whole number", -(2 ** 63), 2 ** 63 - 1024);
export const swapPriority: ValueType<number> = integer("swap priority", -1, 32_767, "reset");
export const exitStatus: ValueType<number> = integer("exit status", 0, 255, "reset");
