// A partial snapshot can be restored, but lacks some of its item's data, or may lack it.
import type { Consequence, Warning } from "@flotilla/client";
import { consequence, harmless, requested } from "@flotilla/client/internal";
import { historyOf, type Maker } from "./history.js";
import { CLUSTER, type Item } from "./items.js";
import { lostMountsText } from "./lost-mounts.js";
import { hasAllItems, newestByItem, type Snapshot } from "./restic/snapshots.js";
import type { Judged } from "./restic/verdicts.js";

/** By the value of the tag `partial`. */
const RISKS: Readonly<Record<string, string>> = {
  yes: "a database lacks its journal, so it may be outdated or damaged",
  covered: "it lacks what a container wrote to a folder that a disk had covered",
  unknown: "a database may lack its journal, so it may be outdated or damaged",
  changed: "it may lack files or folders that a program renamed during the backup",
  attributes: "a file lacks an extended attribute",
  outdated: "it lacks all that was written after its project went back to Docker",
  damaged: "the repository was damaged when it was made",
};

/** A snapshot that was chosen for a restore. */
export interface Chosen extends Snapshot, Partial<Pick<Judged, "content">> {
  /** The newer, partial snapshot that was passed over. */
  readonly skipped?: Snapshot;
  /** If its backup was never finished: the ID of the last one that was. */
  readonly lastFinished?: string;
}

/** Returns the newest snapshot of each item. It is known to lack data only if all of its lineage are. */
export function newestComplete(
  snapshots: readonly Snapshot[],
  maker: Maker & Pick<Snapshot, "lineage">,
): Map<string, Chosen> {
  const history = historyOf(snapshots, maker);
  const now = { ...maker, time: Number.POSITIVE_INFINITY };
  const chosen: Map<string, Chosen> = newestByItem(history, now);
  // The cluster's state is saved last.
  const state = chosen.get(CLUSTER);

  for (const [item, newest] of chosen) {
    const series = history.filter((one) => one.item === item && one.lineage === newest.lineage);
    const withDisks = series.filter(({ lostMounts }) => !lostMounts);
    // An older backup certainly lacks the newer data, so a mere risk is no reason to prefer it.
    const best = withDisks.findLast(({ partial }) => partial !== "yes") ?? withDisks.at(-1);
    if (best !== undefined && best !== newest) {
      chosen.set(item, { ...best, skipped: newest });
    } else if (state !== undefined && newest.time > state.time) {
      chosen.set(item, { ...newest, lastFinished: state.backup });
    }
  }
  return chosen;
}

/** The facts that decide whether the state of a snapshot needs a decision. */
export interface RestoreFacts {
  /** The snapshots of the repository that can be restored. */
  readonly good: readonly Snapshot[];
  readonly skipDamaged?: boolean | undefined;
  /** Tells whether the last attempt to save an item has failed, or has found nothing to save. */
  readonly hasFailed?: (item: string) => boolean;
  /** The present data. */
  readonly items: readonly Pick<Item, "key" | "schedule">[];
}

/** Describes the restore of snapshots that may lack data, or that are not of one backup. */
export function partialNotices(
  snapshots: readonly Chosen[],
  facts: RestoreFacts,
): (Warning | Consequence)[] {
  return [
    ...snapshots.flatMap((one) => noticesOf(one, facts)),
    ...mixtureNotices(snapshots, facts),
  ];
}

function noticesOf(snapshot: Chosen, { skipDamaged }: RestoreFacts): (Warning | Consequence)[] {
  const { backup, partial, content, skipped } = snapshot;
  const name = nameOf(snapshot);
  const source = sourceOf(snapshot);
  const notices: (Warning | Consequence)[] = [];
  if (partial) {
    const text = `${source}, which is partial: ${riskOf(snapshot)}`;
    // If the damage concerns these files, the restore finds it before any change.
    notices.push(
      partial === "damaged" ? harmless(text) : consequence("partial-backup", name, text),
    );
  }
  if (content === "rewritten") {
    const text = `${source}, which restic has rewritten or repaired, so it may lack files or parts of them`;
    notices.push(skipDamaged ? requested(text) : consequence("partial-backup", name, text));
  }
  if (skipped) {
    const text = `${source}, because the newer one of ${skipped.began} is partial: ${riskOf(skipped)}`;
    const hint = `choose with --backup ${backup}, or --backup ${skipped.backup} --accept partial-backup`;
    notices.push(consequence("older-backup", name, text, hint));
  }
  return notices;
}

/**
 * Names the data that is older than the rest. That needs no decision only if it has another schedule
 * than all later data, and no backup has missed it.
 */
function mixtureNotices(
  snapshots: readonly Chosen[],
  { good, hasFailed, items }: RestoreFacts,
): (Warning | Consequence)[] {
  // The others have a consequence of their own.
  const [newest, ...others] = snapshots
    .filter(({ skipped }) => !skipped)
    .sort((a, b) => b.time - a.time);
  if (newest === undefined) return [];

  const { backup, began, lastFinished } = newest;
  const hasAll = hasAllItems(good.filter((one) => one.backup === backup));
  const hint = lastFinished && `--backup ${lastFinished} restores the last finished backup`;
  const schedules = new Map(items.map(({ key, schedule = "" }) => [key, schedule]));
  const wasPassedOver = ({ item, time }: Chosen): boolean =>
    [newest, ...others].some(
      (later) => later.time > time && schedules.get(later.item) === (schedules.get(item) ?? ""),
    );
  return others
    .filter((one) => one.backup !== backup)
    .map((one) => {
      const text = `${sourceOf(one)}, and ${nameOf(newest)} from the later backup ${backup} of ${began}`;
      const wasMissed = !hasAll || hasFailed?.(one.item) || wasPassedOver(one);
      return wasMissed ? consequence("older-backup", nameOf(one), text, hint) : harmless(text);
    });
}

function sourceOf(snapshot: Snapshot): string {
  return `${nameOf(snapshot)} comes from backup ${snapshot.backup} of ${snapshot.began}`;
}

function riskOf({ partial = "", lostMounts }: Snapshot): string {
  return lostMounts ? lostMountsText(lostMounts) : (RISKS[partial] ?? "it may lack data");
}

function nameOf({ volume, path, item }: Snapshot): string {
  return volume ?? path ?? item;
}
