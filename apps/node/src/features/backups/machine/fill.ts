import { chmod, lstat, mkdtemp, realpath, stat, statfs } from "node:fs/promises";
import { dirname, join } from "node:path";
import { isWithin } from "@flotilla/internal";
import { NodeError } from "../../../errors.js";
import { below, mountsWithin, resolvePath, subpathIn } from "../../data/index.js";
import { FILE_ENTRY, RESERVE_BYTES, runProgram, type SnapshotPool } from "../../volumes/index.js";
import type { Layer } from "../layers.js";
import { walkFiles } from "../restic/files.js";
import { orReadableSize } from "../restic/find.js";
import type { Restic } from "../restic/restic.js";
import { restoreReadable, TotalLossError } from "../restic/salvage.js";
import { restoreSparse } from "../restic/sparse.js";
import { ROOT } from "../restic/transfer.js";
import { graft, keepingTimes } from "./graft.js";

/** The limits on the space that a restore takes. */
export interface Space {
  /** It grows first, if the directory is in it. */
  readonly pool?: SnapshotPool | undefined;
  /** Space is left free for the store and the journals, unless this is on another file system. */
  readonly dataDirectory?: string;
}

/**
 * Fills an empty directory from snapshots, and syncs it. A single file becomes its `FILE_ENTRY`. Returns the
 * relative paths that it lacks because they are damaged, which the caller must refuse or report.
 */
export async function fillFromLayers(
  restic: Restic,
  layers: readonly Layer[],
  directory: string,
  signal: AbortSignal,
  { pool, dataDirectory }: Space = {},
): Promise<string[]> {
  const reserve = async (bytes: number): Promise<void> => {
    if (pool !== undefined && (await isSubvolume(directory))) return pool.reserve(bytes);
    await requireRoom(directory, bytes, dataDirectory);
  };
  if (layers[0]?.to !== "") await chmod(directory, 0o755);

  let missing: string[] = [];
  for (const layer of layers) {
    const isWhole = layer.to === "" && layer.from === undefined;
    const damaged = isWhole
      ? await restoreSparse(restic, layer.id, directory, signal, reserve)
      : await addLayer(restic, layer, await realpath(directory), signal, reserve);
    if (layer.file && damaged.length > 0) throw new TotalLossError();

    // A layer replaces all that earlier ones have at its place.
    missing = missing.filter((path) => !isWithin(path, layer.to));
    missing = missing.concat(
      damaged.map((path) => join(layer.to, subpathIn(layer.from ?? "", path))),
    );
  }
  await runProgram(["sync", "--file-system", directory], signal);
  return missing;
}

/** restic restores a file only at its path in the snapshot, so it is moved from there. Returns the damaged paths. */
async function addLayer(
  restic: Restic,
  { id, file, from, to }: Layer,
  directory: string,
  signal: AbortSignal,
  reserve: (bytes: number) => Promise<void>,
): Promise<string[]> {
  const scratch = await keepingTimes(directory, () => mkdtemp(join(directory, ".flotilla-layer-")));
  const damaged =
    from === undefined
      ? await restoreSparse(restic, id, scratch, signal, reserve)
      : await restorePart(restic, id, from, scratch, signal, reserve);
  if (file && damaged.length > 0) throw new TotalLossError();

  const source = below(scratch, from ?? (file ? FILE_ENTRY : ""));
  const target = below(directory, to === "" && file ? FILE_ENTRY : to);
  await Promise.all([source, target].map((path) => requireNoLink(dirname(path))));
  await graft({ root: scratch, path: source }, { root: directory, path: target }, signal);
  return damaged;
}

async function restorePart(
  restic: Restic,
  snapshot: string,
  subpath: string,
  directory: string,
  signal: AbortSignal,
  reserve: (bytes: number) => Promise<void>,
): Promise<string[]> {
  let bytes: number | undefined;
  const add = (file: { readonly bytes: number }): void => {
    bytes = (bytes ?? 0) + file.bytes;
  };
  try {
    await walkFiles(restic, snapshot, subpath, add, signal);
  } catch (error) {
    bytes = await orReadableSize(restic, snapshot, `/${ROOT}/${subpath}`, signal)(error);
  }
  if (bytes === undefined) {
    throw new NodeError("not-found", `the backup has no ${subpath}`, {
      hint: "flotilla backup files lists what it has, and --backup chooses another",
    });
  }
  await reserve(bytes);
  return await restoreReadable(restic, snapshot, directory, signal, { subpath });
}

/** Containers have written these files, so a link may lead anywhere on the machine. */
async function requireNoLink(path: string): Promise<void> {
  if ((await resolvePath(path)) === path) return;
  throw new NodeError("failed", "the backup has a symbolic link in place of a directory", {
    hint: "choose another backup with --backup",
  });
}

/** Counts the free space of each file system that is mounted in the directory too. */
async function requireRoom(
  directory: string,
  bytes: number,
  dataDirectory?: string,
): Promise<void> {
  const mounts = await mountsWithin(directory);
  const byDevice = new Map<number, number>();
  for (const path of [directory, ...mounts]) {
    const { bavail, bsize } = await statfs(path);
    byDevice.set((await lstat(path)).dev, bavail * bsize);
  }
  const free = [...byDevice.values()].reduce((sum, one) => sum + one);
  const isApart =
    dataDirectory === undefined
      ? mounts.includes(directory)
      : !byDevice.has((await stat(dataDirectory)).dev);
  const needed = bytes + (isApart ? 0 : RESERVE_BYTES);
  if (needed <= free) return;
  const mib = (count: number): string => `${Math.ceil(count / 2 ** 20)} MiB`;
  throw new NodeError("failed", `it needs ${mib(needed)}, but the disk has ${mib(free)} free`, {
    hint: "free some space; the present data is kept, so both must fit",
  });
}

/** The root of every btrfs subvolume has this inode number. */
async function isSubvolume(directory: string): Promise<boolean> {
  const BTRFS = 0x9123683e;
  return (await statfs(directory)).type === BTRFS && (await lstat(directory)).ino === 256;
}
