import { harmless } from "@flotilla/client/internal";
import { shellWord } from "@flotilla/internal";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import { KEEP_TAG, type Snapshot } from "../restic/snapshots.js";
import { type Judged, judge } from "../restic/verdicts.js";
import type { Settings } from "../settings.js";
import { incompleteSnapshots } from "./director.js";
import type { Operation } from "./operations.js";

/** The key of the result that lists the snapshots of unknown state. */
export const UNKNOWN = "unknown";
/** The snapshots that one report names. */
const NAMED_MAX = 20;
const SHORT_ID_DIGITS = 8;

/**
 * Judges snapshots with the help of the cluster's results, which settle some that no note names. Call it before
 * the results of the current backup are recorded.
 */
export function judgeWithResults(
  view: ClusterView,
  { lineage, since }: Pick<Settings, "lineage" | "since">,
  all: readonly Snapshot[],
): Judged[] {
  const results = view.records.backupResult;
  return judge(all, incompleteSnapshots(view)).map((snapshot): Judged => {
    const isOwn = snapshot.lineage === lineage && snapshot.time >= since;
    const result = results.get(snapshot.item)?.value;
    if (snapshot.verdict !== "unknown" || !isOwn || result === undefined) return snapshot;

    const { last } = result;
    const wasAcknowledged = last?.snapshot === (snapshot.original ?? snapshot.id);
    if (wasAcknowledged) return { ...snapshot, verdict: "good" };

    // Its item has had no success since, so the upload was interrupted. A partial one never counts as a success.
    const { provisional, partial, time } = snapshot;
    const wasInterrupted = provisional && !partial && (last?.at ?? 0) < time;
    return wasInterrupted ? { ...snapshot, verdict: "rejected" } : snapshot;
  });
}

/** Warns of the snapshots with these IDs, and records them for the findings. */
export async function reportUnknown(
  view: ClusterView,
  { repository }: Settings,
  ids: readonly string[],
  { record, report, startedAt }: Operation,
): Promise<void> {
  if (ids.length === 0) {
    const wasReported = view.records.backupResult.get(UNKNOWN)?.value.error !== undefined;
    if (wasReported) await record(UNKNOWN, { last: { at: startedAt } });
    return;
  }

  const unknown = ids.slice(0, NAMED_MAX).map((id) => id.slice(0, SHORT_ID_DIGITS));
  const subject = ids.length === 1 ? "1 snapshot is" : `${ids.length} snapshots are`;
  const error = `${subject} neither restored nor deleted, because the tags or the confirmation that would show it to be complete are gone`;
  await report({
    type: "warning",
    text: harmless(`${error}; ${unknownHint(repository, unknown)}`),
  });
  await record(UNKNOWN, { error, unknown });
}

/** Returns the ways to end the warning about unknown snapshots. */
export function unknownHint(repository: string, ids: readonly string[]): string {
  const restic = `restic -r ${shellWord(repository)}`;
  const list = ids.join(" ");
  return `restic can still restore from them; keep them with ${restic} tag --add ${KEEP_TAG} ${list}, or delete them with ${restic} forget ${list}, and then run flotilla backup run`;
}
