/**
 * Releases up to 0.7.0 store no verdicts, but mark each revision with `outcome` and `unconfirmed`.
 * A leader of such a release adds revisions during an update, and after the update's rollback. So
 * every reading imports the versions that the record lacks, and the next write stores them.
 */
import type { UnitGroup } from "../revisions/deployed-state.js";
import type { Judgement, Verdicts } from "./records.js";
import { runnableGroups, versionId } from "./versions.js";

interface MarkedRevision {
  readonly cause: string;
  readonly groups: readonly UnitGroup[];
  readonly outcome?: string;
  /** Absent in the revisions of early releases, where only the outcome tells. */
  readonly unconfirmed?: readonly string[];
}

/** Adds the versions of these revisions, oldest first, that have no stored judgement. */
export function withImported(stored: Verdicts, revisions: readonly MarkedRevision[]): Verdicts {
  const imported = new Map<string, Judgement>();
  for (const revision of revisions) {
    const confirmed = confirmedGroups(revision);
    const hasSucceeded = revision.outcome === undefined && revision.cause !== "found";

    for (const group of revision.groups) {
      const id = versionId(group);
      if (stored.has(id)) continue;
      const earlier = imported.get(id);
      const isConfirmed = confirmed.has(group);
      const verdict = isConfirmed ? "good" : (earlier?.verdict ?? "pending");

      // It is not known which services a later deployment has asked for, so any that works counts.
      const wasFromFailure = earlier ? earlier.isFromFailure : revision.outcome !== undefined;
      const isReleased = hasSucceeded && !revision.unconfirmed?.includes(group.service);
      const isFromFailure = wasFromFailure && !isReleased;
      imported.set(id, isFromFailure ? { verdict, isFromFailure } : { verdict });
    }
  }
  return new Map([...stored, ...imported]);
}

function confirmedGroups({ groups, outcome, unconfirmed }: MarkedRevision): Set<UnitGroup> {
  if (unconfirmed === undefined && outcome !== undefined) return new Set();
  return new Set(runnableGroups(groups).filter(({ service }) => !unconfirmed?.includes(service)));
}
