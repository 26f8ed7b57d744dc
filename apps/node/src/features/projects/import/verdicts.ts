/** Releases up to 0.7.0 store no verdicts, but mark each revision with `outcome` and `unconfirmed`. */
import type { UnitGroup } from "../revisions/deployed-state.js";
import type { StoredRevision } from "../revisions/records.js";
import type { Judgement, Verdicts } from "../verdicts/records.js";
import { runnableGroups, versionId } from "../verdicts/versions.js";
import { unconfirmedOf } from "./old-records.js";

/** Adds the versions of these old revisions, oldest first, that have no stored judgement. */
export function withMarkedVerdicts(
  stored: Verdicts,
  revisions: readonly StoredRevision[],
): Verdicts {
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
      const isReleased =
        hasSucceeded && !unconfirmedOf(revision.requested)?.includes(group.service);
      const isFromFailure = wasFromFailure && !isReleased;
      imported.set(id, isFromFailure ? { verdict, isFromFailure } : { verdict });
    }
  }
  return new Map([...stored, ...imported]);
}

function confirmedGroups({ groups, outcome, requested }: StoredRevision): Set<UnitGroup> {
  const unconfirmed = unconfirmedOf(requested);
  if (unconfirmed === undefined && outcome !== undefined) return new Set();
  return new Set(runnableGroups(groups).filter(({ service }) => !unconfirmed?.includes(service)));
}
