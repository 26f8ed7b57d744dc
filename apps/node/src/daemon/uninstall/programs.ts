import { existsSync, readdirSync } from "node:fs";
import { rm } from "node:fs/promises";
import { join } from "node:path";
import type { Installation } from "../../installation.js";
import type { Environment } from "../arguments.js";

/** The last one is the command that install.sh has installed. */
const PROGRAMS = ["bin/flotillad", "bin/flotilla", "lib/flotilla", "lib/flotilla-command"];

/** Deletes the archive's files, unless another service uses them. Returns the line to print. */
export async function removePrograms(
  installation: Installation,
  systemRoot: string,
  { XDG_CACHE_HOME, HOME }: Environment,
): Promise<string | undefined> {
  const units = join(systemRoot, "etc/systemd/system");
  const other = (existsSync(units) ? readdirSync(units) : []).find((name) =>
    /^flotillad.*\.service$/.test(name),
  );
  if (other !== undefined) return `Kept the programs, because ${other} may use them.`;
  if (installation.type === "npm") return "To remove the programs, run: npm uninstall -g flotilla";
  if (installation.type !== "archive") return undefined;
  const { root } = installation;
  // A slot belongs to the data directory.
  if (/\/update\/[ab]\/tree$/.test(root)) return "Kept the programs: this is an update's command.";
  for (const path of PROGRAMS) {
    await rm(join(root, path), { recursive: true, force: true });
  }
  const caches = XDG_CACHE_HOME || (HOME && join(HOME, ".cache"));
  // The compiled code of the `flotilla` command.
  if (caches) await rm(join(caches, "flotilla"), { recursive: true, force: true });
  return `Removed the programs from ${root}.`;
}
