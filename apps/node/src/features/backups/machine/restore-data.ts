import { lstat, mkdir, stat, statfs } from "node:fs/promises";
import { dirname, join } from "node:path";
import { NodeError } from "../../../errors.js";
import {
  type CheckpointRecord,
  InPlace,
  isWithin,
  mountsWithin,
  resolvePath,
  type Source,
  type Target,
} from "../../data/index.js";
import { FILE_ENTRY, RESERVE_BYTES, runProgram, type SnapshotPool } from "../../volumes/index.js";
import type { BackupContext, Job } from "../context.js";
import type { Item } from "../items.js";
import type { Restic } from "../restic/restic.js";
import type { Snapshot } from "../restic/snapshots.js";
import { restoreSparse } from "../restic/sparse.js";

/** A request to make a new copy of a volume, or to replace a path, from a snapshot. */
export interface RestoreTask extends Pick<Item, "type" | "name" | "owner"> {
  /** The ID of the new copy. For a path, it names the place of the replaced data. */
  readonly id: string;
  readonly snapshot: Pick<Snapshot, "id" | "file">;
}

/** A request to stage one target of a replacement from a snapshot. */
export interface StageTask {
  readonly id: string;
  readonly record: CheckpointRecord;
  readonly target: Target;
  readonly snapshot: RestoreTask["snapshot"];
}

/**
 * Fills an empty directory from a snapshot, and syncs it. If it is in `pool`, that grows first. Space is
 * left free for the store and the journals, unless `dataDirectory` is on another file system.
 */
export async function fillFromSnapshot(
  restic: Restic,
  snapshot: string,
  directory: string,
  signal: AbortSignal,
  pool?: SnapshotPool,
  dataDirectory?: string,
): Promise<void> {
  await restoreSparse(restic, snapshot, directory, signal, async (bytes) => {
    if (pool !== undefined && (await isSubvolume(directory))) return pool.reserve(bytes);
    await requireRoom(directory, bytes, dataDirectory);
  });
  await runProgram(["sync", "--file-system", directory], signal);
}

/** Restores a snapshot beside a path, and calls `install` with the restored file or directory. */
export async function restoreBeside(
  restic: Restic,
  { id, file }: RestoreTask["snapshot"],
  path: string,
  signal: AbortSignal,
  install: (restored: string) => Promise<void>,
): Promise<void> {
  const draft = `${path}.flotilla-restoring`;
  const erase = (): Promise<unknown> =>
    runProgram(["rm", "-rf", "--one-file-system", "--", draft], new AbortController().signal);
  await erase();
  await mkdir(draft, { recursive: true });
  try {
    await fillFromSnapshot(restic, id, draft, signal);
    await install(file ? join(draft, FILE_ENTRY) : draft);
    await runProgram(["sync", "--", dirname(path)], signal);
  } finally {
    await erase();
  }
}

/** Stages a target on this machine. It has no effect until the manager commits the replacement. */
export async function stageHere(
  context: BackupContext,
  restic: Restic,
  { id, record, target, snapshot }: StageTask,
  { signal }: Job,
): Promise<null> {
  const source = (either: AbortSignal): Source => sourceOf(context, restic, snapshot, either);
  await context.data.sessions.stage(id, record, target, source, signal);
  return null;
}

/**
 * Restores one item for a manager that cannot use `replaceData`. A volume gets a new copy, to which the
 * manager then moves it. A path is replaced at once. Returns where its earlier files are, if it had any.
 */
export async function restoreHere(
  context: BackupContext,
  restic: Restic,
  { type, name, id, snapshot, owner }: RestoreTask,
  { signal }: Job,
): Promise<string | null> {
  const { volumes, data, directory, closing } = context;
  const source = sourceOf(context, restic, snapshot, signal);
  if (type === "volume") {
    await volumes.local.disk.create({ name, id }, source.fill);
    await volumes.local.announce({ name, id }, { ...owner });
    return null;
  }
  const own = [directory.path, restic.location].filter(
    (one) => one === directory.path || one.startsWith("/"),
  );
  const spared = await Promise.all(own.map(resolvePath));
  // No record would resume the installation, so only the daemon's end aborts it.
  const place = new InPlace(
    { path: await resolvePath(name), earlier: "keep", spared },
    id,
    closing,
  );
  let hold: Disposable;
  try {
    await place.stage(source);
    // A unit that only reads would keep the earlier files.
    hold = await data.holds.hold(
      (model) =>
        ((model.pod ?? model.container)?.binds ?? []).some((bind) => isWithin(bind.source, name)),
      signal,
    );
  } catch (error) {
    await place.drop();
    throw error;
  }
  using _hold = hold;
  return (await place.install()).join(" and ") || null;
}

function sourceOf(
  { volumes, directory }: BackupContext,
  restic: Restic,
  { id, file }: RestoreTask["snapshot"],
  signal: AbortSignal,
): Source {
  return {
    isFile: Boolean(file),
    fill: (to) => fillFromSnapshot(restic, id, to, signal, volumes.pool, directory.path),
  };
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
