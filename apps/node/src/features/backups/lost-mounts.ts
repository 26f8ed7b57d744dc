/**
 * Finds the snapshots that were made without one of their path's disks. Each snapshot names the mount points that
 * had its files, and a path is expected on all that its earlier snapshots name, until the user says that its data
 * has moved. This follows from the repository alone.
 */
import { isWithin, shellWord } from "@flotilla/internal";
import type { Snapshot } from "./restic/snapshots.js";
import { wordsOf } from "./restic/verdicts.js";

/** The value of `partial` for a snapshot that lacks a disk. */
export const UNMOUNTED = "unmounted";

/** The mount points that an item's path needs for a restore. */
export interface ExpectedDisks {
  /** The item's name. */
  readonly name: string;
  readonly path: string;
  readonly mounts: readonly string[];
  /** The ID of the backup that is being restored. */
  readonly backup: string;
}

/** Returns the value of a tag that lists paths. */
export function pathsTag(paths: readonly string[]): string {
  return paths.map(encodeURIComponent).join(" ");
}

/** Marks the snapshots that lack a disk as partial. `all` is sorted by time. */
export function markLostMounts<S extends Snapshot>(all: readonly S[]): S[] {
  const expectations = new Expectations(all);
  return all.map((snapshot) => {
    const lostMounts = expectations.add(snapshot);
    return lostMounts.length === 0 ? snapshot : { ...snapshot, partial: UNMOUNTED, lostMounts };
  });
}

/** Returns the mount points that an item is expected on now. `all` is sorted by time. */
export function expectedMounts(
  all: readonly Snapshot[],
  series: Pick<Snapshot, "lineage" | "item">,
): string[] {
  const expectations = new Expectations(all);
  for (const snapshot of all) expectations.add(snapshot);
  return [...expectations.at({ ...series, time: Number.POSITIVE_INFINITY })];
}

/** Returns the expected mount points that a path with this `mounts` tag lacks. */
export function lackedMounts(expected: readonly string[], tag: string | undefined): string[] {
  const mounts = pathsOf(tag);
  const [own] = mounts;
  if (own === undefined) return [];
  // A disk that is mounted over an outer one is no loss, as when the expected disk returns.
  return expected.filter((mount) => !mounts.includes(mount) && !isWithin(own, mount));
}

/** Describes the lack of disks of a backup, or of another subject. */
export function lostMountsText(mounts: readonly string[], subject = "it"): string {
  const disks = mounts.length === 1 ? "the disk that was" : "the disks that were";
  return `${subject} lacks ${disks} mounted at ${mounts.join(", ")}`;
}

/** Returns the ways to end the failure of the item with this name. */
export function lostMountsHint(name: string): string {
  return `mount the disk, restart the containers that use it, and run flotilla backup run; if the data has left that disk permanently, run flotilla backup run --moved ${shellWord(name)}`;
}

/** The mount points of each series, by the time of the last snapshot that named them. */
class Expectations {
  readonly #seenAt = new Map<string, Map<string, number>>();
  readonly #moves: readonly Snapshot[];

  constructor(all: readonly Snapshot[]) {
    this.#moves = all.filter(({ moved }) => moved !== undefined);
  }

  /** Takes the next snapshot into account, and returns the mount points that it lacks. */
  add(snapshot: Snapshot): string[] {
    const mounts = pathsOf(snapshot.mounts);
    if (mounts.length === 0) return [];

    const seenAt = this.#seriesOf(snapshot);
    for (const mount of mounts) seenAt.set(mount, snapshot.time);
    for (const skipped of pathsOf(snapshot.skips)) {
      for (const mount of seenAt.keys()) if (isWithin(mount, skipped)) seenAt.delete(mount);
    }
    return lackedMounts(this.at(snapshot), snapshot.mounts);
  }

  /** Returns the mount points that a series has had since its last move before `time`. */
  at({ lineage, item, time }: Pick<Snapshot, "lineage" | "item" | "time">): string[] {
    const move = this.#moves.findLast(
      (note) =>
        note.time <= time &&
        note.lineage.split("/")[0] === lineage &&
        wordsOf(note.moved).includes(item),
    );
    const seen = [...this.#seriesOf({ lineage, item })];
    return seen.filter(([, seenAt]) => seenAt >= (move?.time ?? 0)).map(([mount]) => mount);
  }

  #seriesOf({ lineage, item }: Pick<Snapshot, "lineage" | "item">): Map<string, number> {
    const key = `${lineage} ${item}`;
    if (!this.#seenAt.has(key)) this.#seenAt.set(key, new Map());
    return this.#seenAt.get(key)!;
  }
}

/** Reads a tag that lists paths. Workers write these tags too, so it must not throw. */
function pathsOf(tag: string | undefined): string[] {
  return wordsOf(tag).map((word) => new URLSearchParams(`path=${word}`).get("path") ?? "");
}
