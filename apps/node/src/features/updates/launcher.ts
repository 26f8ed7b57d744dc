import { existsSync, mkdirSync } from "node:fs";
import { join, resolve } from "node:path";
import { shellWord } from "@flotilla/internal";
import { allocatorExports } from "@flotilla/internal/allocator";
import { DirectorySlots, installLauncher, type Slots } from "@flotilla/update";
import { findInstallation, ownScript } from "../../installation.js";
import { writeDurably } from "../../pki/files.js";
import { RECORD_FORMAT } from "../../state/records.js";
import { VERSION } from "../../version.js";

/** The path of a data directory's launcher. It exists only if the machine has slots. */
export function launcherPath(dataDirectory: string): string {
  return resolve(dataDirectory, "update/launcher");
}

/** Whether a data directory has been set up for updates. */
export function hasSlots(dataDirectory: string): boolean {
  return existsSync(launcherPath(dataDirectory));
}

/**
 * Sets up slots whose first one runs this installation. Returns the launcher's path, or undefined for
 * a checkout or the OS image.
 */
export async function setUpSlots(dataDirectory: string): Promise<string | undefined> {
  const installation = findInstallation();
  if (installation.type === "checkout" || installation.type === "os-image") return undefined;
  const directory = resolve(dataDirectory, "update");
  const tree =
    installation.type === "archive" ? installation.root : wrapPackage(join(directory, "package"));
  return await installLauncher(directory, { tree, version: VERSION, format: RECORD_FORMAT });
}

/** Writes a tree that runs this npm package with this Node, which the service's PATH may lack. */
function wrapPackage(tree: string): string {
  const command = [process.execPath, ownScript()].map(shellWord).join(" ");
  mkdirSync(join(tree, "bin"), { recursive: true });
  const script = `#!/bin/sh\n${allocatorExports()}exec ${command} "$@"\n`;
  writeDurably(join(tree, "bin/flotillad"), script, 0o755);
  return tree;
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
