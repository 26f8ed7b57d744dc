// A partial snapshot can be restored, but lacks some of its item's data, or may lack it.
import { historyOf, type Maker } from "./history.js";
import { CLUSTER } from "./items.js";
import { lostMountsText } from "./lost-mounts.js";
import { newestByItem, type Snapshot } from "./restic/snapshots.js";
import type { Judged } from "./restic/verdicts.js";

/** By the value of the tag `partial`. */
const RISKS: Readonly<Record<string, string>> = {
  yes: "a database lacks its journal, so it may be outdated or damaged",
  covered: "it lacks what a container wrote to a folder that a disk had covered",
  unknown: "a database may lack its journal, so it may be outdated or damaged",
  changed: "it may lack files or folders that a program renamed during the backup",
  attributes: "a file lacks an extended attribute",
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

/** Returns the warnings for restoring snapshots that may lack data, or that are not of one finished backup. */
export function partialWarnings(snapshots: readonly Chosen[]): string[] {
  return [...snapshots.flatMap(warningsOf), ...mixtureWarnings(snapshots)];
}

function warningsOf(snapshot: Chosen): string[] {
  const { backup, began, partial, content, skipped } = snapshot;
  const source = `${nameOf(snapshot)} is restored from backup ${backup} of ${began}`;
  const warnings: string[] = [];
  if (partial) warnings.push(`${source}, which is partial: ${riskOf(snapshot)}`);
  if (content === "rewritten") {
    warnings.push(
      `${source}, which restic has rewritten or repaired, so it may lack files or parts of them`,
    );
  }
  if (skipped) {
    const reason = skipped.lostMounts ? `: ${riskOf(skipped)}` : "";
    warnings.push(
      `${source}, because the newer one of ${skipped.began} is partial${reason}; --backup ${skipped.backup} restores that one`,
    );
  }
  return warnings;
}

/** Says which data is from when, unless all is from one finished backup. */
function mixtureWarnings(snapshots: readonly Chosen[]): string[] {
  // The others have a warning of their own.
  const newest = snapshots.filter(({ skipped }) => !skipped).sort((a, b) => b.time - a.time);
  const backups = [...new Set(newest.map(({ backup }) => backup))];
  const lastFinished = newest[0]?.lastFinished;
  if (backups.length < 2 && lastFinished === undefined) return [];

  const sources = backups.map((backup) => {
    const own = newest.filter((one) => one.backup === backup);
    const remark = own[0]!.lastFinished ? ", which was not finished" : "";
    return `${own.map(nameOf).join(", ")} from backup ${backup} of ${own[0]!.began}${remark}`;
  });
  const advice = lastFinished ? `; --backup ${lastFinished} restores the last finished one` : "";
  return [`the data is not from one finished backup: ${sources.join("; ")}${advice}`];
}

function riskOf({ partial = "", lostMounts }: Snapshot): string {
  return lostMounts ? lostMountsText(lostMounts) : (RISKS[partial] ?? "it may lack data");
}

function nameOf({ volume, path, item }: Snapshot): string {
  return volume ?? path ?? item;
}
