import type { BackupRetention } from "@flotilla/client";
import { accessLineage, markOf } from "./access/access-state.js";
import { CLUSTER } from "./items.js";
import { confirmationLineage, type Snapshot } from "./restic/snapshots.js";
import { type Judged, wordsOf } from "./restic/verdicts.js";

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
}

/**
 * Ever stricter tests of a good snapshot. The rules apply once for each, so a snapshot never takes the place of a
 * better one, although the newest files are kept too.
 */
const GRADES: readonly ((snapshot: Judged) => boolean)[] = [
  () => true,
  ({ lostMounts }) => !lostMounts,
  ({ lostMounts, partial }) => !lostMounts && partial !== "yes",
  ({ partial }) => !partial,
  ({ partial, content }) => !partial && content !== "rewritten",
  ({ partial, content }) => !partial && content === "intact",
];

/**
 * Returns the snapshots to delete, of `all`, which is sorted by time. These are drafts, rejected snapshots, good
 * ones that the rules do not keep, and notes about none of the rest.
 */
export function expired(all: readonly Judged[], facts: RetentionFacts): Judged[] {
  const own = all.filter(({ lineage }) => lineage === facts.lineage);
  const data = own.filter(({ item }) => item !== "draft");
  const good = data.filter(({ verdict }) => verdict === "good");

  // The versions that `restic rewrite` leaves of one snapshot expire together.
  const kept = new Set(keptByRules(good, facts).map(({ fingerprint }) => fingerprint));
  const remaining = new Set(
    data.filter((one) => one.isPinned || one.verdict === "unknown" || kept.has(one.fingerprint)),
  );

  const draftLineages = [facts.lineage, confirmationLineage(facts.lineage)];
  const drafts = all.filter((one) => one.item === "draft" && draftLineages.includes(one.lineage));
  return [
    ...data.filter((one) => !remaining.has(one)),
    ...drafts.filter((draft) => !draft.isPinned && !isNeeded(draft, [...remaining])),
    ...outdatedAccess([...remaining, ...all.filter(({ item }) => item === "draft")], facts.lineage),
  ];
}

/** Returns the snapshots that have only an access state, and are older than another of these snapshots. */
export function outdatedAccess<S extends Snapshot>(all: readonly S[], lineage: string): S[] {
  const alone = all.filter((one) => one.lineage === accessLineage(lineage));
  const own = [...alone, ...all.filter((one) => one.lineage === lineage)];
  const newest = own.reduce((max, one) => Math.max(max, markOf(one).revision), 0);
  return alone.filter((one) => !one.isPinned && markOf(one).revision < newest);
}

/**
 * Returns the good snapshots that stay. Each item has its own series, and only periods with a good snapshot
 * count, so failures never push out a good copy. A kept state of the cluster also keeps its images and the data
 * that was newest at its time. A series that gets no more snapshots stays, unless its item was deleted.
 */
function keptByRules(good: readonly Judged[], facts: RetentionFacts): Judged[] {
  const series = new Map<string, Judged[]>();
  for (const one of good.toReversed()) {
    if (!series.get(one.item)?.push(one)) series.set(one.item, [one]);
  }
  const states = byGrades(series.get(CLUSTER) ?? [], facts.keep);
  const oldest = Math.min(...states.map(({ time }) => time));
  const images = new Set(states.flatMap((state) => wordsOf(state.images)));

  const keptOf = (item: string, snapshots: readonly Judged[]): readonly Judged[] => {
    if (item === CLUSTER) return states;
    if (item === "image") return snapshots.filter((one) => images.has(one.images ?? ""));

    // The data of a deleted volume expires with the last state that had the volume.
    const newest = snapshots[0]!;
    if (states.length > 0 && facts.isDeleted(item) && newest.time < oldest) return [];
    if (newest.lostMounts) return snapshots;

    const ofStates = states.flatMap(({ time }) => snapshots.find((one) => one.time <= time) ?? []);
    return [...byGrades(snapshots, facts.keep), ...ofStates];
  };
  return [...series].flatMap(([item, snapshots]) => keptOf(item, snapshots));
}

/** Tells whether a draft is a note that may be about one of the remaining snapshots. */
function isNeeded(note: Snapshot, remaining: readonly Judged[]): boolean {
  const moved = wordsOf(note.moved);
  return remaining.some((one) => {
    if (one.backup !== note.backup) return one.time < note.time && moved.includes(one.item);
    if (note.confirms) return one.provisional !== undefined;
    return note.rejects !== undefined && one.verdict !== "good";
  });
}

/** Applies the rules to each grade of a series that has its newest snapshot first. Pinned ones take no place. */
function byGrades(series: readonly Judged[], keep: BackupRetention): Judged[] {
  const pinned = series.filter(({ isPinned }) => isPinned);
  const others = series.filter(({ isPinned }) => !isPinned);
  const kept = GRADES.flatMap((isOfGrade) => byPolicy(others.filter(isOfGrade), keep));
  return [...new Set([...pinned, ...kept])];
}

/** Applies the rules to a series that has its newest snapshot first. That one is always kept. */
function byPolicy(series: readonly Judged[], keep: BackupRetention): Judged[] {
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
