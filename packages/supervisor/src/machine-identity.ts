import { arch, hostname, release, userInfo } from "node:os";
import { type MachineSpecifiers, parseEnvironmentFile } from "@flotilla/units";
import { bootId } from "./boot-id.js";
import { text } from "./conditions/files.js";

const ARCHITECTURES: Readonly<Record<string, string>> = {
  x64: "x86-64",
  arm64: "arm64",
  riscv64: "riscv64",
};

/** Returns systemd's name for the CPU architecture, or undefined if it is not listed. */
export function architecture(): string | undefined {
  return ARCHITECTURES[arch()];
}

/** The fields of os-release(5); none where there is no such file. */
export function osRelease(): Readonly<Record<string, string>> {
  return variablesOf("/etc/os-release", "/usr/lib/os-release");
}

/**
 * Returns this machine's specifier values (systemd.unit(5), "Specifiers"), omitting unknown ones.
 * Directories are those of a system manager, as used by RuntimeDirectory= and similar settings,
 * whichever user runs the supervisor.
 */
export function machineSpecifiers(): MachineSpecifiers {
  const host = hostname();
  const [short = host] = host.split(".");
  const system = osRelease();
  const values: Readonly<Record<string, string | undefined>> = {
    t: "/run",
    S: "/var/lib",
    C: "/var/cache",
    L: "/var/log",
    E: "/etc",
    T: "/tmp",
    V: "/var/tmp",
    ...accountSpecifiers(),
    H: host,
    l: short,
    q: variablesOf("/etc/machine-info")["PRETTY_HOSTNAME"] || short,
    m: text("/etc/machine-id").trim() || undefined,
    b: bootId().replaceAll("-", ""),
    v: release(),
    a: architecture(),
    o: system["ID"] ?? "",
    w: system["VERSION_ID"] ?? "",
    W: system["VARIANT_ID"] ?? "",
    B: system["BUILD_ID"] ?? "",
    M: system["IMAGE_ID"] ?? "",
    A: system["IMAGE_VERSION"] ?? "",
  };
  const known = Object.entries(values).filter(
    (entry): entry is [string, string] => entry[1] !== undefined,
  );
  return Object.fromEntries(known);
}

/** Returns the specifiers of the supervisor's user. In a container, the UID may have no name. */
function accountSpecifiers(): Readonly<Record<string, string>> {
  try {
    const { username, uid, gid, homedir, shell } = userInfo();
    const lines = text("/etc/group")
      .split("\n")
      .map((line) => line.split(":"));
    const group = lines.find(([, , id]) => id === `${gid}`)?.[0] ?? `${gid}`;
    return { u: username, U: `${uid}`, g: group, G: `${gid}`, h: homedir, s: shell ?? "/bin/sh" };
  } catch {
    return { U: `${process.getuid?.()}`, G: `${process.getgid?.()}` };
  }
}

/** Parses the first of these files that exists and is not empty. */
function variablesOf(...paths: readonly string[]): Readonly<Record<string, string>> {
  return parseEnvironmentFile(paths.map(text).find((one) => one !== "") ?? "").variables;
}
