import { accessSync, constants, existsSync, lstatSync, readdirSync, statSync } from "node:fs";
import { availableParallelism, hostname, release, totalmem } from "node:os";
import { join } from "node:path";
import { parseBoolean, parseSize, pathMatch, splitWords } from "@flotilla/units";
import { CAPABILITIES } from "@flotilla/units/internal";
import { entriesOf, globPaths } from "../glob.js";
import { architecture, osRelease } from "../machine-identity.js";
import { fieldsOf } from "../table/kernel-table.js";
import { isEncrypted } from "./encryption.js";
import { text } from "./files.js";
import { isFirmware, isSecureBoot } from "./firmware.js";
import { pressureHolds } from "./pressure.js";
import { compared, compareVersions } from "./versions.js";
import { cpuFlags, isVirtualized } from "./virtualization.js";

/** Returns undefined for an invalid argument, which fails both the condition and its negation. */
type Check = (argument: string) => boolean | undefined;

/** All conditions of systemd 252, by name without the `Condition` prefix. */
export const CHECKS: Readonly<Record<string, Check>> = {
  PathExists: (path) => mode(path) !== undefined,
  PathExistsGlob: (pattern) => globPaths(pattern).length > 0,
  PathIsDirectory: (path) => mode(path) === "directory",
  PathIsSymbolicLink: (path) => probe(() => lstatSync(path).isSymbolicLink()),
  PathIsMountPoint: (path) => probe(() => isMountPoint(path)),
  PathIsEncrypted: (path) => probe(() => isEncrypted(path)),
  PathIsReadWrite: (path) => probe(() => isWritable(path)),
  DirectoryNotEmpty: (path) => probe(() => readdirSync(path).length > 0),
  FileNotEmpty: (path) => mode(path) === "file" && probe(() => statSync(path).size > 0),
  FileIsExecutable: (path) =>
    mode(path) === "file" && probe(() => (statSync(path).mode & 0o111) !== 0),
  Architecture: (name) => name === "native" || name === architecture(),
  Host: (pattern) =>
    pathMatch(pattern.toLowerCase(), hostname().toLowerCase()) || isMachine(pattern),
  KernelCommandLine: (argument) => hasKernelArgument(argument),
  KernelVersion: (argument) =>
    splitWords(argument).every((expression) => versionHolds(expression, release())),
  Memory: (argument) =>
    numberHolds(argument, totalmem(), (text) => parseSize(text, 1024) ?? Number.NaN),
  CPUs: (argument) => numberHolds(argument, availableParallelism(), Number),
  Environment: (argument) => hasEnvironment(argument),
  User: (user) => isUser(user),
  Group: (group) => isGroup(group),
  ControlGroupController: (argument) => splitWords(argument).every(hasController),
  ACPower: (argument) => parseBoolean(argument) === isOnAcPower(),
  Virtualization: isVirtualized,
  Capability: (name) => hasCapability(name),
  Security: (name) => SECURITY[name]?.() ?? false,
  Firmware: isFirmware,
  CPUFeature: (name) => cpuFlags().includes(name),
  FirstBoot: (argument) => parseBoolean(argument) === existsSync("/run/systemd/first-boot"),
  NeedsUpdate: (path) => probe(() => needsUpdate(path)),
  Credential: (name) => existsSync(join(process.env["CREDENTIALS_DIRECTORY"] ?? "/dev/null", name)),
  OSRelease: (argument) => splitWords(argument).every(osReleaseHolds),
  MemoryPressure: (argument) => pressureHolds("memory", argument),
  CPUPressure: (argument) => pressureHolds("cpu", argument),
  IOPressure: (argument) => pressureHolds("io", argument),
};

/** Runs a check and treats an exception, such as a missing file, as false. */
function probe(look: () => boolean): boolean {
  try {
    return look();
  } catch {
    return false;
  }
}

function isWritable(path: string): boolean {
  accessSync(path, constants.W_OK);
  return true;
}

function mode(path: string): "directory" | "file" | "other" | undefined {
  try {
    const found = statSync(path);
    if (found.isDirectory()) return "directory";
    return found.isFile() ? "file" : "other";
  } catch {
    return undefined;
  }
}

function isMountPoint(path: string): boolean {
  const [own, parent] = [statSync(path), statSync(join(path, ".."))];
  if (own.dev !== parent.dev || own.ino === parent.ino) return true;
  return text("/proc/self/mounts")
    .split("\n")
    .some((line) => fieldsOf(line)[1] === path.replace(/\/+$/, ""));
}

function isMachine(id: string): boolean {
  return text("/etc/machine-id").trim() === id.replaceAll("-", "");
}

function hasKernelArgument(argument: string): boolean {
  const words = splitWords(text("/proc/cmdline").trim());
  return words.some(
    (word) => word === argument || (!argument.includes("=") && word.startsWith(`${argument}=`)),
  );
}

/** ConditionSecurity= checks, limited to what files reveal. */
const SECURITY: Readonly<Record<string, () => boolean>> = {
  selinux: () => existsSync("/sys/fs/selinux/enforce"),
  apparmor: () => text("/sys/module/apparmor/parameters/enabled").startsWith("Y"),
  smack: () => existsSync("/sys/fs/smackfs"),
  tomoyo: () => existsSync("/sys/kernel/security/tomoyo/version"),
  ima: () => existsSync("/sys/kernel/security/ima"),
  audit: hasAudit,
  "uefi-secureboot": isSecureBoot,
  tpm2: () => entriesOf("/sys/class/tpmrm").length > 0,
};

/** Audit needs the kernel's netlink socket, which only serves the initial user namespace. */
function hasAudit(): boolean {
  const sockets = text("/proc/net/netlink").split("\n");
  return sockets.some((line) => line.split(/\s+/)[1] === AUDIT) && !isVirtualized("private-users");
}

/** NETLINK_AUDIT of netlink(7). */
const AUDIT = "9";

/** Checks this process's capability bounding set. */
function hasCapability(name: string): boolean {
  const number = [...CAPABILITIES].indexOf(name.toUpperCase());
  const [, set = "0"] = /^CapBnd:\s*(\w+)/m.exec(text("/proc/self/status")) ?? [];
  return number >= 0 && ((BigInt(`0x${set}`) >> BigInt(number)) & 1n) === 1n;
}

/** True if /usr has changed since systemd-update-done(8) last ran. */
function needsUpdate(path: string): boolean {
  if (!isWritable(path)) return false;
  const done = join(path, ".updated");
  return !existsSync(done) || statSync("/usr").mtimeMs > statSync(done).mtimeMs;
}

const OPERATOR = /^(<=|>=|!=|<>|==|=|<|>)?\s*(.*)$/s;

function versionHolds(expression: string, version: string): boolean {
  const [, operator = "", wanted = ""] = OPERATOR.exec(expression) ?? [];
  // Without an operator, and with `=`, it is a shell pattern.
  if (operator === "" || operator === "=") return pathMatch(wanted, version);
  return compared(operator, compareVersions(version, wanted));
}

/** Compares a quantity of the machine. The default operator is `>=`. */
function numberHolds(argument: string, has: number, parse: (text: string) => number): boolean {
  const [, operator = "", wanted = ""] = OPERATOR.exec(argument) ?? [];
  return probe(() => compared(operator || ">=", has - parse(wanted)));
}

function hasEnvironment(argument: string): boolean {
  const equals = argument.indexOf("=");
  if (equals < 0) return process.env[argument] !== undefined;
  return process.env[argument.slice(0, equals)] === argument.slice(equals + 1);
}

function isUser(user: string): boolean {
  const uid = process.getuid?.() ?? 0;
  if (/^\d+$/.test(user)) return Number(user) === uid;
  if (user === "@system") return uid < 1000;
  return entryOf("/etc/passwd", user) === uid;
}

function isGroup(group: string): boolean {
  const groups = [process.getgid?.() ?? 0, ...(process.getgroups?.() ?? [])];
  const gid = /^\d+$/.test(group) ? Number(group) : entryOf("/etc/group", group);
  return gid !== undefined && groups.includes(gid);
}

function entryOf(path: string, name: string): number | undefined {
  const line = text(path)
    .split("\n")
    .find((one) => one.startsWith(`${name}:`));
  return line === undefined ? undefined : Number(line.split(":")[2]);
}

function hasController(name: string): boolean {
  if (name === "v2") return mode("/sys/fs/cgroup/cgroup.controllers") !== undefined;
  if (name === "v1") return mode("/sys/fs/cgroup/cgroup.controllers") === undefined;
  const v2 = text("/sys/fs/cgroup/cgroup.controllers").trim().split(" ");
  return v2.includes(name) || mode(`/sys/fs/cgroup/${name}`) === "directory";
}

/** As in systemd, a machine that reports no mains supply counts as being on AC power. */
function isOnAcPower(): boolean {
  const root = "/sys/class/power_supply";
  const mains = entriesOf(root).filter((name) => text(join(root, name, "type")).trim() === "Mains");
  return (
    mains.length === 0 || mains.some((name) => text(join(root, name, "online")).trim() === "1")
  );
}

function osReleaseHolds(argument: string): boolean {
  const [, key = "", operator = "", wanted = ""] =
    /^([A-Za-z0-9_]+)(<=|>=|!=|<>|==|=|<|>)(.*)$/s.exec(argument) ?? [];
  const value = osRelease()[key] ?? "";
  if (operator === "=") return pathMatch(wanted, value);
  return operator !== "" && compared(operator, compareVersions(value, wanted));
}
