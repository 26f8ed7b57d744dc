import { warnOfUnknownOptions } from "@flotilla/internal/options";
import { INSPECT_OPTIONS } from "../../known-options.js";
import { NodeDisk } from "../disk/node-disk.js";
import { lockFolder } from "../storage/lock.js";
import { findFolder } from "./find-folder.js";
import { readFolder } from "./inspect-folder.js";
import type { FolderReport, InspectOptions } from "./types.js";

/**
 * Like `inspectFolder`, but locks the directory while reading, so the result is conclusive.
 * `damages` is empty if the directory is intact.
 *
 * @throws RaftError `storage-failed` if a member has it open or it cannot be read; `invalid-config`
 * if there is no member directory
 *
 * @example
 * ```ts
 * const { damages } = await verifyFolder("/var/lib/counter");
 * if (damages.length > 0) process.exitCode = 1;
 * ```
 */
export async function verifyFolder(
  directory: string,
  options: InspectOptions = {},
): Promise<FolderReport> {
  warnOfUnknownOptions("verifyFolder", options, INSPECT_OPTIONS);
  const disk = options.disk ?? new NodeDisk();
  const folder = await findFolder(disk, directory);
  const unlock = await lockFolder(disk, folder);
  try {
    return await readFolder(disk, folder, false);
  } finally {
    await unlock();
  }
}
