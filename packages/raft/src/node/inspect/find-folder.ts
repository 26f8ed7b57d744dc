import { RaftError } from "../../index.js";
import { type Disk, namesIn } from "../disk/disk.js";
import { pointOfName, WHOLE } from "../snapshot/names.js";
import { segmentSequence } from "../wal/segment.js";

/**
 * Finds the member directory: `directory` itself, or its only subdirectory that is one, as in an
 * application's data directory.
 * @throws RaftError `invalid-config` if there is none, or more than one
 */
export async function findFolder(disk: Disk, directory: string): Promise<string> {
  const path = directory.length > 1 ? directory.replace(/\/+$/, "") : directory;
  if (await isFolder(disk, path)) return path;
  const found: string[] = [];
  for (const name of ((await namesIn(disk, path)) ?? []).sort()) {
    if (await isFolder(disk, `${path}/${name}`)) found.push(`${path}/${name}`);
  }
  if (found.length === 1) return found[0]!;
  const message =
    found.length > 1
      ? `${path} contains several member directories: ${found.join(", ")}`
      : `${path} is not a member directory: no log found`;
  throw new RaftError("invalid-config", message);
}

async function isFolder(disk: Disk, path: string): Promise<boolean> {
  const log = await namesIn(disk, `${path}/log`);
  if (log?.some((name) => segmentSequence(name) !== null)) return true;
  const snapshots = await namesIn(disk, `${path}/snapshots`);
  return snapshots?.some((name) => pointOfName(name, WHOLE) !== null) ?? false;
}
