import type { BackupRetention } from "@flotilla/client";
import { CLUSTER } from "./items.js";
import { confirmationLineage, confirmedBy, isAmong, type Snapshot } from "./restic/snapshots.js";

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;

/** Without `last`, a backup after a mistake would delete the one that was made just before it. */
export const DEFAULT_KEEP: BackupRetention = { last: 5, daily: 7, weekly: 4, monthly: 6 };

/** The period that a time belongs to, for each rule. Weeks begin on Monday; 1970 began on a Thursday. */
const PERIODS: Readonly<Record<keyof BackupRetention, (time: number) => number | string>> = {
  last: (time) => time,
  hourly: (time) => Math.floor(time / HOUR_MS),
  daily: (time) => Math.floor(time / DAY_MS),
  weekly: (time) => Math.floor((time / DAY_MS + 3) / 7),
  monthly: (time) => new Date(time).toISOString().slice(0, 7),
  yearly: (time) => new Date(time).getUTCFullYear(),
};

/** The facts that decide which snapshots stay. */
export interface RetentionFacts {
  readonly lineage: string;
  readonly keep: BackupRetention;
  /** Tells whether the item with this key was deleted by a command. See `deletedVolumes`. */
  isDeleted(item: string): boolean;
  isIncomplete(snapshot: Snapshot): boolean;
}

/**
 * Returns the snapshots to delete, of `all`, which is sorted by time. Each item has its own series,
 * and only periods with a good snapshot count, so failures never push out a good copy. A kept state
 * of the cluster also keeps its images and the data that was newest at its time. A series that gets
 * no more snapshots stays, unless its item was deleted.
 */
export function expired(all: readonly Snapshot[], facts: RetentionFacts): Snapshot[] {
  const own = all.filter(({ lineage }) => lineage === facts.lineage);
  const series = new Map<string, Snapshot[]>();
  for (const one of own.toReversed()) {
    if (one.item === "draft" || facts.isIncomplete(one)) continue;
    if (!series.get(one.item)?.push(one)) series.set(one.item, [one]);
  }
  const states = byPolicy(series.get(CLUSTER) ?? [], facts.keep);
  const oldest = Math.min(...states.map(({ time }) => time));
  const images = new Set(states.flatMap(({ images = "" }) => images.split(" ")));
  const kept = new Set<Snapshot | undefined>(states);
  for (const [item, snapshots] of series) {
    if (item === CLUSTER) continue;
    if (item === "image") {
      for (const one of snapshots) if (images.has(one.images ?? "")) kept.add(one);
      continue;
    }
    // The data of a deleted volume expires with the last state that had the volume.
    const isOver = states.length > 0 && facts.isDeleted(item) && snapshots[0]!.time < oldest;
    if (isOver) continue;
    // Partial snapshots have the newest files, but must not take the places of better ones.
    const possiblyComplete = snapshots.filter(({ partial }) => partial !== "yes");
    const complete = snapshots.filter(({ partial }) => !partial);
    for (const candidates of [snapshots, possiblyComplete, complete]) {
      for (const one of byPolicy(candidates, facts.keep)) kept.add(one);
      for (const one of newestByMount(candidates)) kept.add(one);
    }
    for (const { time } of states) kept.add(snapshots.find((one) => one.time <= time));
  }

  const remaining = own.filter((one) => kept.has(one));
  return [...own.filter((one) => !kept.has(one)), ...needlessConfirmations(all, remaining, facts)];
}

/** Returns the confirmations that name none of the remaining snapshots. */
function needlessConfirmations(
  all: readonly Snapshot[],
  remaining: readonly Snapshot[],
  { lineage }: RetentionFacts,
): Snapshot[] {
  return all.filter((confirmation) => {
    if (confirmation.lineage !== confirmationLineage(lineage)) return false;
    const ids = confirmedBy(confirmation);
    return !remaining.some((one) => isAmong(one, ids));
  });
}

/**
 * Returns the newest snapshot of each file system in a series that has its newest first. A path whose
 * disk is not mounted has other files, and their backups must not push out the last one of that disk.
 */
function newestByMount(series: readonly Snapshot[]): Snapshot[] {
  const newest = new Map<string, Snapshot>();
  for (const one of series.toReversed()) {
    for (const mount of one.mounts?.split(" ") ?? []) newest.set(mount, one);
  }
  return [...newest.values()];
}

/** Applies the rules to a series that has its newest snapshot first. That one is always kept. */
function byPolicy(series: readonly Snapshot[], keep: BackupRetention): Snapshot[] {
  const kept = new Set(series.slice(0, 1));
  for (const [rule, periodOf] of Object.entries(PERIODS)) {
    const periods = new Set<number | string>();
    for (const one of series) {
      if (periods.has(periodOf(one.time))) continue;
      if (periods.size >= (keep[rule as keyof BackupRetention] ?? 0)) break;
      periods.add(periodOf(one.time));
      kept.add(one);
    }
  }
  return [...kept];
}
