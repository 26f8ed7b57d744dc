import { lstat, mkdir, realpath, rename, statfs } from "node:fs/promises";
import { dirname, join } from "node:path";
import { NodeError } from "../../../errors.js";
import type { Holds } from "../../data/index.js";
import { isWithin, mountsWithin } from "../../data/index.js";
import { FILE_ENTRY, runProgram, type SnapshotPool } from "../../volumes/index.js";
import type { BackupContext, Job } from "../context.js";
import type { Item } from "../items.js";
import type { Restic } from "../restic/restic.js";
import type { Snapshot } from "../restic/snapshots.js";
import { restoreSparse } from "../restic/sparse.js";
import { excludedFrom, replaceInPlace } from "./in-place.js";

/** A request to make a new copy of a volume, or to replace a path, from a snapshot. */
export interface RestoreTask extends Pick<Item, "type" | "name" | "owner"> {
  /** The ID of the new copy. For a path, it names the place of the replaced data. */
  readonly id: string;
  readonly snapshot: Pick<Snapshot, "id" | "file">;
}

/** The store and the journals may be on the same file system. */
const RESERVE_BYTES = 256 << 20;

/** Fills an empty directory from a snapshot, and syncs it. If it is in `pool`, that grows first. */
export async function fillFromSnapshot(
  restic: Restic,
  snapshot: string,
  directory: string,
  signal: AbortSignal,
  pool?: SnapshotPool,
): Promise<void> {
  await restoreSparse(restic, snapshot, directory, signal, async (bytes) => {
    if (pool !== undefined && (await isSubvolume(directory))) return pool.reserve(bytes);
    await requireRoom(directory, bytes);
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

/** Carries out a task on this machine. Returns where a path's earlier data is now, if it had any. */
export async function restoreHere(
  { volumes, holds, directory }: BackupContext & { readonly holds: Holds },
  restic: Restic,
  task: RestoreTask,
  { signal }: Job,
): Promise<string | null> {
  const { type, name, id, snapshot, owner } = task;
  if (type === "volume") {
    const { local, pool } = volumes;
    await local.disk.create({ name, id }, (directory) =>
      fillFromSnapshot(restic, snapshot.id, directory, signal, pool),
    );
    await local.announce({ name, id }, { ...owner });
    return null;
  }
  const path = await realpath(name).catch(() => name);
  // A unit that only reads would keep the earlier files.
  const hold = (): Promise<Disposable> =>
    holds.hold(
      (model) =>
        ((model.pod ?? model.container)?.binds ?? []).some(({ source }) => isWithin(source, name)),
      signal,
    );
  const fixed = {
    mounts: await mountsWithin(path),
    excluded: excludedFrom(path, directory.path, restic),
  };
  if (!snapshot.file && fixed.mounts.length + fixed.excluded.length > 0) {
    using _hold = await hold();
    const fill = (): Promise<void> => fillFromSnapshot(restic, snapshot.id, path, signal);
    return (await replaceInPlace(path, id, fixed, fill)).join(" and ") || null;
  }
  const aside = `${path}.before-restore-${id}`;
  let replaced: string | null = null;
  await restoreBeside(restic, snapshot, path, signal, async (restored) => {
    using _hold = await hold();
    if (fixed.mounts.includes(path)) {
      await runProgram(["cp", "--archive", "--", path, aside], signal);
      await runProgram(["sync", "--", aside], signal);
      replaced = aside;
      await runProgram(["cp", "--archive", "--", restored, path], signal);
      return void (await runProgram(["sync", "--", path], signal));
    }
    if (await lstat(path).catch(() => undefined)) {
      await rename(path, aside);
      replaced = aside;
    }
    await rename(restored, path);
  });
  return replaced;
}

/** Counts the free space of each file system that is mounted in the directory too. */
async function requireRoom(directory: string, bytes: number): Promise<void> {
  const mounts = await mountsWithin(directory);
  const byDevice = new Map<number, number>();
  for (const path of [directory, ...mounts]) {
    const { bavail, bsize } = await statfs(path);
    byDevice.set((await lstat(path)).dev, bavail * bsize);
  }
  const free = [...byDevice.values()].reduce((sum, one) => sum + one);
  const needed = bytes + (mounts.includes(directory) ? 0 : RESERVE_BYTES);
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
