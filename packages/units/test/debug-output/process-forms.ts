import { constants } from "node:os";
import { CAPABILITIES } from "../../src/keys/kernel-names.js";
import type { OptionalPath } from "../../src/keys/list-types.js";
import {
  each,
  type Form,
  optionalPath,
  own,
  roundSpan,
  under,
  unless,
  words,
  yesNo,
} from "./form.js";
import { foldSystemCalls, formatRanges } from "./sets.js";

const NAMESPACE_COUNT = 7;

/** Lines that are printed only where one of a few settings is there. */
const scheduling: Form = (_value, _key, others) => {
  const policy = (others["CPUSchedulingPolicy"] ?? "other") as string;
  const isRealtime = policy === "fifo" || policy === "rr";
  // A policy that the kernel does not have has no priorities.
  if (/^\d+$/.test(policy)) return {};
  const priority = (others["CPUSchedulingPriority"] as number | undefined) ?? 0;
  return {
    CPUSchedulingPolicy: [policy],
    CPUSchedulingPriority: [String(isRealtime ? Math.max(priority, 1) : priority)],
    CPUSchedulingResetOnFork: [yesNo(others["CPUSchedulingResetOnFork"] === true)],
  };
};

const withTerminal: Form = (value: number | boolean, key, others) => ({
  [key]: !("TTYPath" in others) ? [] : [typeof value === "boolean" ? yesNo(value) : String(value)],
});

const withJournal: Form = (value: string, key, others) => {
  const outputs = [others["StandardOutput"], others["StandardError"]].map(String);
  return { [key]: outputs.some((one) => /^(journal|kmsg)/.test(one)) ? [value] : [] };
};

const inputOrOutput: Form = (value: string, key) => {
  const [kind = "", ...rest] = value.split(":");
  const path = rest.join(":");
  const name = { fd: "FileDescriptorName", append: "FileToAppend", truncate: "FileToTruncate" }[
    kind
  ];
  const isNamed = kind === "fd" || kind === "file" || name !== undefined;
  if (!isNamed) return { [key]: [kind] };
  return { [key]: [kind], [`${key}${name ?? "File"}`]: [path] };
};

const COREDUMP_BITS: readonly string[] = (
  "private-anonymous shared-anonymous private-file-backed shared-file-backed elf-headers " +
  "private-huge shared-huge private-dax shared-dax"
).split(" ");

const coredumpFilter: Form = (value: readonly string[], key) => {
  let mask = 0n;
  for (const word of value) {
    const bit = COREDUMP_BITS.indexOf(word);
    if (bit !== -1) mask |= 1n << BigInt(bit);
    else if (word === "default") mask |= 0x33n;
    else if (word === "all") mask |= 0xffff_ffffn;
    else mask |= BigInt(`0x${word.replace(/^0x/i, "")}`);
  }
  return { [key]: [`0x${mask.toString(16)}`] };
};

/** Capabilities by name, of which some settings take more out of the bounding set. */
const capabilities: Form = (value: readonly string[], key, others) => {
  const isBounding = key === "CapabilityBoundingSet";
  const taken = isBounding ? Object.entries(TAKEN).filter(([other]) => others[other] === true) : [];
  const gone = taken.flatMap(([, names]) => names);
  const left = value.filter((name) => !gone.includes(name));
  const isDefault = left.length === (isBounding ? CAPABILITIES.size : 0);
  return { [key]: isDefault ? [] : [words(left).toLowerCase()] };
};

const TAKEN: Readonly<Record<string, readonly string[]>> = {
  PrivateDevices: ["CAP_MKNOD", "CAP_SYS_RAWIO"],
  ProtectKernelModules: ["CAP_SYS_MODULE"],
  ProtectKernelLogs: ["CAP_SYSLOG"],
  ProtectClock: ["CAP_SYS_TIME", "CAP_WAKE_ALARM"],
};

const bindPaths = each((one: string) => {
  const [source, destination, option = "rbind"] = one.split(":");
  return `${source}:${destination}:${option}`;
});

/** Process settings (systemd.exec(5)) that are printed differently from their value type. */
export const PROCESS_FORMS: Readonly<Record<string, Form>> = {
  WorkingDirectory: own(({ path }: OptionalPath) => (path === "~" ? "/" : path)),
  EnvironmentFile: each(optionalPath),
  Environment: (value: readonly string[], key) => ({
    [key]: [...new Map(value.map((one) => [one.slice(0, one.indexOf("=")), one])).values()],
  }),
  PassEnvironment: each(),
  UnsetEnvironment: each(),
  LogExtraFields: each(),
  StandardInput: inputOrOutput,
  StandardOutput: inputOrOutput,
  StandardError: inputOrOutput,
  SecureBits: (value: readonly string[]) => ({
    "Secure Bits": value.length === 0 ? [] : [[...new Set(value)].sort().join(" ")],
  }),
  CoredumpFilter: coredumpFilter,
  IOSchedulingClass: (value: string, key, others) => ({
    [key]: [value],
    IOPriority: [String(others["IOSchedulingPriority"] ?? 4)],
  }),
  IOSchedulingPriority: under("IOPriority"),
  CPUSchedulingPolicy: scheduling,
  CPUSchedulingPriority: scheduling,
  CPUSchedulingResetOnFork: (value, key, others) =>
    "CPUSchedulingPolicy" in others ? scheduling(value, key, others) : {},
  // The CPUs of NUMA nodes depend on the machine.
  CPUAffinity: (value: readonly string[], key) =>
    value.includes("numa") ? {} : { [key]: [formatRanges(value)] },
  NUMAMask: (value: readonly string[], key, others) =>
    "NUMAPolicy" in others ? { [key]: [formatRanges(value)] } : {},
  SystemCallFilter: own(foldSystemCalls),
  SystemCallErrorNumber: (value: string, key) => {
    if (!/^\d/.test(value)) return { [key]: [value] };
    const named = Object.entries(constants.errno).find(([, number]) => number === Number(value));
    return named === undefined ? {} : { [key]: [named[0]] };
  },
  SystemCallArchitectures: own((value: readonly string[]) => [...new Set(value)].sort().join(" ")),
  RestrictNamespaces: (value: readonly string[], key) => ({
    [key]: value.length >= NAMESPACE_COUNT ? [] : [words(value) || "n/a"],
  }),
  CapabilityBoundingSet: capabilities,
  AmbientCapabilities: capabilities,
  BindPaths: bindPaths,
  BindReadOnlyPaths: bindPaths,
  TemporaryFileSystem: each(),
  LogRateLimitIntervalSec: unless(0, own(roundSpan)),
  LogRateLimitBurst: unless(0, own()),
  TTYRows: withTerminal,
  TTYColumns: withTerminal,
  TTYReset: withTerminal,
  TTYVHangup: withTerminal,
  TTYVTDisallocate: withTerminal,
  SyslogFacility: withJournal,
  SyslogLevel: withJournal,
  SupplementaryGroups: own(words),
  ExecSearchPath: own(words),
  TimerSlackNSec: unless(Number.POSITIVE_INFINITY, own()),
  RootImageOptions: own(words),
  ExtensionImages: each(),
  MountImages: each(),
};
