// A partial snapshot has all files of its item, but not the journal of a database among them.
import { newestByItem, type Snapshot } from "./restic/snapshots.js";

/** A snapshot that was chosen for a restore. */
export interface Chosen extends Snapshot {
  /** The newer, partial snapshot that was passed over. */
  readonly skipped?: Snapshot;
}

/** Returns the newest snapshot of each item. It is a partial one only if its lineage has no complete one. */
export function newestComplete(
  snapshots: readonly Snapshot[],
  { cluster, lineage }: Pick<Snapshot, "cluster" | "lineage">,
): Map<string, Chosen> {
  const now = { cluster, lineage, time: Number.POSITIVE_INFINITY };
  const chosen: Map<string, Chosen> = newestByItem(snapshots, now);
  for (const [item, newest] of chosen) {
    // In a Docker Engine, every backup may lack a journal, so an older one is no better.
    if (newest.partial !== "yes") continue;
    const complete = snapshots.findLast(
      (one) => one.item === item && one.lineage === newest.lineage && one.partial !== "yes",
    );
    if (complete !== undefined) chosen.set(item, { ...complete, skipped: newest });
  }
  return chosen;
}

/** Returns the warnings for restoring snapshots that are partial, or older than a partial one. */
export function partialWarnings(snapshots: readonly Chosen[]): string[] {
  return snapshots.flatMap(({ volume, path, backup, began, partial, skipped }) => {
    const source = `${volume ?? path} is restored from backup ${backup} of ${began}`;
    const warnings: string[] = [];
    if (partial) {
      const lacks = partial === "yes" ? "lacks" : "may lack";
      warnings.push(
        `${source}, which is partial: a database ${lacks} its journal, so it may be outdated or damaged`,
      );
    }
    if (skipped) {
      warnings.push(
        `${source}, because the newer one of ${skipped.began} is partial; --backup ${skipped.backup} restores that one`,
      );
    }
    return warnings;
  });
}
