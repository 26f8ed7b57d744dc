// A partial snapshot can be restored, but lacks some of its item's data, or may lack it.
import { newestByItem, type Snapshot } from "./restic/snapshots.js";

/** By the value of the tag `partial`. */
const RISKS: Readonly<Record<string, string>> = {
  yes: "a database lacks its journal, so it may be outdated or damaged",
  unknown: "a database may lack its journal, so it may be outdated or damaged",
  changed: "it may lack files or folders that a program renamed during the backup",
};

/** A snapshot that was chosen for a restore. */
export interface Chosen extends Snapshot {
  /** The newer, partial snapshot that was passed over. */
  readonly skipped?: Snapshot;
}

/** Returns the newest snapshot of each item. It is known to lack a journal only if all of its lineage are. */
export function newestComplete(
  snapshots: readonly Snapshot[],
  { cluster, lineage }: Pick<Snapshot, "cluster" | "lineage">,
): Map<string, Chosen> {
  const now = { cluster, lineage, time: Number.POSITIVE_INFINITY };
  const chosen: Map<string, Chosen> = newestByItem(snapshots, now);
  for (const [item, newest] of chosen) {
    // An older backup certainly lacks the newer data, so a mere risk is no reason to prefer it.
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
      warnings.push(`${source}, which is partial: ${RISKS[partial] ?? "it may lack data"}`);
    }
    if (skipped) {
      warnings.push(
        `${source}, because the newer one of ${skipped.began} is partial; --backup ${skipped.backup} restores that one`,
      );
    }
    return warnings;
  });
}
