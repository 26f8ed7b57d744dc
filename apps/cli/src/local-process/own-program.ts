import { spawnSync } from "node:child_process";
import { delimiter, isAbsolute, join } from "node:path";
import type { Environment } from "../options/global-options.js";

/**
 * Returns the words with which a script runs this program. It prefers the `flotilla` on the PATH,
 * whose path survives an update, unless that is too old.
 */
export function ownProgram(environment: Environment): string[] {
  const installed = (environment["PATH"] ?? "")
    .split(delimiter)
    .filter(isAbsolute)
    .map((directory) => join(directory, "flotilla"))
    .find((path) => spawnSync(path, ["docker", "--version"], { stdio: "ignore" }).status === 0);
  return installed ? [installed] : [process.execPath, process.argv[1] ?? ""];
}

/** Quotes a word for such a script. */
export function quoted(word: string): string {
  return `'${word.replaceAll("'", `'\\''`)}'`;
}
