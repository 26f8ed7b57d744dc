import { readFileSync } from "node:fs";
import { ContainerError } from "../errors.js";
import type { MountRule, Protection } from "../runtime.js";
import { compileArchitectures, compileFilter, isStrict } from "../seccomp/compile.js";
import { encode, type Program } from "../seccomp/program.js";

/** In the order of their numbers; see capabilities(7). */
const CAPABILITIES: readonly string[] = [
  "CHOWN DAC_OVERRIDE DAC_READ_SEARCH FOWNER FSETID KILL SETGID SETUID SETPCAP LINUX_IMMUTABLE",
  "NET_BIND_SERVICE NET_BROADCAST NET_ADMIN NET_RAW IPC_LOCK IPC_OWNER SYS_MODULE SYS_RAWIO",
  "SYS_CHROOT SYS_PTRACE SYS_PACCT SYS_ADMIN SYS_BOOT SYS_NICE SYS_RESOURCE SYS_TIME",
  "SYS_TTY_CONFIG MKNOD LEASE AUDIT_WRITE AUDIT_CONTROL SETFCAP MAC_OVERRIDE MAC_ADMIN SYSLOG",
  "WAKE_ALARM BLOCK_SUSPEND AUDIT_READ PERFMON BPF CHECKPOINT_RESTORE",
].flatMap((line) => line.split(" "));

/** The effective capabilities of this process, by names such as `CAP_KILL`. */
export function ownCapabilities(): readonly string[] {
  const [, digits = "0"] =
    /^CapEff:\s*(\w+)/m.exec(readFileSync("/proc/self/status", "utf8")) ?? [];
  return namesOf(BigInt(`0x${digits}`));
}

function namesOf(mask: bigint): readonly string[] {
  return CAPABILITIES.filter((_, bit) => (mask >> BigInt(bit)) & 1n).map((name) => `CAP_${name}`);
}

/** Returns the helper's `exec` settings for a process's protection. */
export function protectionSettings(protection: Protection): string[] {
  const { noNewPrivileges, ambientCapabilities = [] } = protection;
  const settings: string[] = [];
  if (noNewPrivileges) settings.push("no-new-privileges", "1");
  if (protection.capabilities || protection.droppedCapabilities?.length) {
    settings.push("capabilities", String(maskOf(boundingSet(protection, CAPABILITIES))));
  }
  if (ambientCapabilities.length > 0) settings.push("ambient", String(maskOf(ambientCapabilities)));
  if (protection.ownUsers) settings.push("own-users", "1");
  if (protection.keyring) settings.push("keyring", protection.keyring);
  if (protection.secureBits) settings.push("secure-bits", `${secureBits(protection.secureBits)}`);
  for (const [kind, path] of Object.entries(protection.joined ?? {})) {
    settings.push("join", `${kind} ${path}`);
  }
  if (protection.propagation) settings.push("propagation", protection.propagation);
  for (const name of protection.namespaces ?? []) {
    if (name === "uts" || name === "mounts") settings.push("namespace", name);
    else if (protection.joined?.[name] === undefined) settings.push("own", name);
  }
  for (const rule of protection.mounts ?? []) {
    for (const field of fieldsOf(rule)) settings.push("mount", field);
  }
  for (const program of filterPrograms(protection)) settings.push("seccomp", encode(program));
  return settings;
}

/**
 * Returns the requested capabilities, or else `usual`, minus the dropped ones, as `CAP_…` names.
 */
export function boundingSet(
  { capabilities, droppedCapabilities = [] }: Protection,
  usual: readonly string[],
): readonly string[] {
  return namesOf(maskOf(capabilities ?? usual) & ~maskOf(droppedCapabilities));
}

/** Compiles the filters. Allow lists come last, because they may forbid loading another filter. */
export function filterPrograms({
  systemCalls = [],
  architectures,
}: Protection): readonly Program[] {
  const strict = systemCalls.filter(({ otherwise }) => isStrict(otherwise));
  const lenient = systemCalls.filter(({ otherwise }) => !isStrict(otherwise));
  return [
    ...(architectures ? [compileArchitectures(architectures)] : []),
    ...[...lenient, ...strict].map((filter) => compileFilter(filter)),
  ];
}

/** KIND PATH DETAIL OPTIONAL, as the helper reads them. */
function fieldsOf(rule: MountRule): readonly [string, string, string, string] {
  switch (rule.kind) {
    case "devices":
      return [rule.kind, "/dev", "", ""];
    case "processes":
      return [rule.kind, "/proc", rule.options, ""];
    case "queues":
      return [rule.kind, "/dev/mqueue", "", "1"];
    case "temporary":
      return [rule.kind, rule.path, rule.options, ""];
    case "bind": {
      const kind = rule.readOnly ? "bind-read-only" : "bind";
      return [kind, rule.path, rule.source, rule.optional ? "1" : ""];
    }
    default:
      return [rule.kind, rule.path, "", rule.optional ? "1" : ""];
  }
}

/** In the order of their bits. */
const SECURE_BITS: readonly string[] = [
  "noroot",
  "noroot-locked",
  "no-setuid-fixup",
  "no-setuid-fixup-locked",
  "keep-caps",
  "keep-caps-locked",
];

function secureBits(names: readonly string[]): number {
  return names.reduce((bits, name) => {
    const number = SECURE_BITS.indexOf(name);
    if (number < 0) throw new ContainerError("invalid-argument", `${name} is not a secure bit`);
    return bits | (1 << number);
  }, 0);
}

function maskOf(names: readonly string[]): bigint {
  let mask = 0n;
  for (const name of names) {
    const number = CAPABILITIES.indexOf(name.toUpperCase().replace(/^CAP_/, ""));
    if (number < 0) throw new ContainerError("invalid-argument", `${name} is not a capability`);
    mask |= 1n << BigInt(number);
  }
  return mask;
}
