/**
 * Finds the snapshots that were made without one of their path's disks. Each snapshot names the mount points that
 * had its files, and a path is expected on all that its earlier snapshots name, until the user says that its data
 * has moved. This follows from the repository alone, so it also applies to the work of earlier releases.
 */
import { shellWord } from "../../shell-word.js";
import { isWithin } from "../data/index.js";
import type { Snapshot } from "./restic/snapshots.js";
import { wordsOf } from "./restic/verdicts.js";

/** The value of `partial` for a snapshot that lacks a disk. */
export const UNMOUNTED = "unmounted";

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

/** Describes a backup's lack of disks. */
export function lostMountsText(mounts: readonly string[]): string {
  const disks = mounts.length === 1 ? "the disk that was" : "the disks that were";
  return `it lacks ${disks} mounted at ${mounts.join(", ")}`;
}

/** Returns the ways to end the failure of the item with this name. */
export function lostMountsHint(name: string): string {
  return `mount the disk and run flotilla backup run; if the data has left that disk permanently, run flotilla backup run --moved ${shellWord(name)}`;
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
    const [own] = mounts;
    if (own === undefined) return [];

    const seenAt = this.#seriesOf(snapshot);
    for (const mount of mounts) seenAt.set(mount, snapshot.time);
    for (const skipped of pathsOf(snapshot.skips)) {
      for (const mount of seenAt.keys()) if (isWithin(mount, skipped)) seenAt.delete(mount);
    }
    // A disk that is mounted over an outer one is no loss, as when the expected disk returns.
    return this.at(snapshot).filter((mount) => !mounts.includes(mount) && !isWithin(own, mount));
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
