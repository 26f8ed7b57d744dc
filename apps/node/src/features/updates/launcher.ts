import { existsSync, realpathSync } from "node:fs";
import { join, resolve } from "node:path";
import { DirectorySlots, installLauncher, type Slots } from "@flotilla/update";
import { RECORD_FORMAT } from "../../state/records.js";
import { VERSION } from "../../version.js";

/** The path of a data directory's launcher. It exists only if the machine has slots. */
export function launcherPath(dataDirectory: string): string {
  return resolve(dataDirectory, "update/launcher");
}

/** Whether this process runs from the self-contained archive. */
export function isArchive(): boolean {
  return archiveRoot() !== undefined && !isOsImage();
}

/** Whether this process is part of the OS image, which has OS slots and needs no launcher. */
export function isOsImage(): boolean {
  const root = archiveRoot();
  return root !== undefined && existsSync(join(root, "lib/flotilla/os"));
}

function archiveRoot(): string | undefined {
  const script = realpathSync(process.argv[1] ?? "");
  const [, root] = /^(.*\/)lib\/flotilla\/bin\/flotillad$/s.exec(script) ?? [];
  return root !== undefined && existsSync(`${root}lib/flotilla/node`) ? resolve(root) : undefined;
}

/**
 * Sets up slots if this process runs from the self-contained archive. Returns the launcher's path,
 * or undefined for a checkout, an npm installation or the OS image.
 */
export async function setUpSlots(dataDirectory: string): Promise<string | undefined> {
  const tree = archiveRoot();
  if (tree === undefined || isOsImage()) return undefined;
  const installed = { tree, version: VERSION, format: RECORD_FORMAT };
  return await installLauncher(resolve(dataDirectory, "update"), installed);
}

/** Returns the machine's slots if the launcher has started this process. */
export function launchedSlots(dataDirectory: string): Slots | undefined {
  const { FLOTILLAD_SLOT: slot, FLOTILLAD_LAUNCHER: launcher } = process.env;
  const directory = resolve(dataDirectory, "update");
  const isLaunched = Number(launcher) === process.ppid && existsSync(join(directory, "launcher"));
  if (slot === undefined || !isLaunched) return undefined;
  return new DirectorySlots({
    directory,
    slot,
    launcherPid: process.ppid,
    // The daemon hands its units over on this signal.
    exit: () => process.kill(process.pid, "SIGUSR2"),
  });
}
