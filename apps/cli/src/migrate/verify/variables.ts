import { createHash } from "node:crypto";
import { readFile } from "node:fs/promises";

/** Hashes of values, by variable. */
type Hashes = Readonly<Record<string, string>>;

/** The variables of a container. */
export interface Variables {
  /** Those of its definition and its image. */
  readonly declared: Hashes;
  /** Those of its main process. Absent if that has overwritten them, as nginx does to set its title. */
  readonly actual?: Hashes | undefined;
  /** A secret, which no client can read, adds variables or overrides those of the image. */
  readonly hasPrivate: boolean;
}

/** Each engine sets these by itself if nothing declares them. */
const DEFAULTS = ["HOME", "HOSTNAME", "PATH", "TERM"];

/** Hashes `NAME=VALUE` entries. The last one of a name counts. */
export function hashVariables(entries: readonly string[]): Hashes {
  const hashed = entries
    .filter((entry) => entry.includes("="))
    .map((entry) => [entry.split("=", 1)[0], createHash("sha256").update(entry).digest("base64")]);
  return Object.fromEntries(hashed);
}

/** Reads the variables with which a process has started, if they are intact. */
export async function variablesOfProcess(pid: number): Promise<Hashes | undefined> {
  const text = await readFile(`/proc/${pid}/environ`, "utf8").catch(() => "");
  const entries = text.replace(/\0$/, "").split("\0");
  return entries.every((entry) => /^[^\s=]+=/.test(entry)) ? hashVariables(entries) : undefined;
}

/** Returns the names of the variables that are known to differ between two containers. */
export function differingVariables(docker: Variables, flotilla: Variables): string[] {
  const names = Object.keys({ ...docker.declared, ...flotilla.declared });
  return names.filter((name) => {
    const [inDocker, inFlotilla] = [docker.declared[name], flotilla.declared[name]];
    if (inDocker === undefined) return true;
    if (inFlotilla === undefined && DEFAULTS.includes(name)) return false;
    if (!flotilla.hasPrivate) return inDocker !== inFlotilla;

    // Only the process shows a private value, and only if the entrypoint passes it on unchanged.
    const isPassedOn = docker.actual?.[name] === inDocker;
    const actual = flotilla.actual?.[name];
    if (!isPassedOn || flotilla.actual === undefined) return false;
    return actual === undefined ? inFlotilla !== inDocker : actual !== inDocker;
  });
}
