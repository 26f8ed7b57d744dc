import { isOneOf } from "@flotilla/internal";
import type { RolloutRecord } from "../../../state/records.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import type { StoredDeployment } from "./deployment-log.js";

/**
 * Returns, by service, the rolling updates that have failed after their `up` had reported success. A
 * later `up` of the service, or a rollback, deals with the failure.
 */
export function unawaitedFailures(
  oldestFirst: readonly StoredDeployment[],
  view: ClusterView,
): Map<string, RolloutRecord> {
  const failures = new Map<string, RolloutRecord>();
  for (const { record, createRevision } of oldestFirst) {
    const { action, phase, intent, tasks = [] } = record;
    if (action === "rollback" && phase === "done") failures.clear();
    if (action !== "up") continue;

    for (const { service, unit, state } of tasks) {
      if (unit === undefined) continue;
      failures.delete(service);

      const rollout = view.rollouts.get(unit);
      const isUnawaited = state === "done" && intent?.unawaited.includes(service);
      if (!isUnawaited || rollout === undefined || rollout.modRevision < createRevision) continue;
      if (hasFailed(rollout.value)) failures.set(service, rollout.value);
    }
  }
  return failures;
}

/** A rollout that a user has reverted has no `failure`. */
function hasFailed({ phase, failure }: RolloutRecord): boolean {
  return failure !== undefined && isOneOf(phase, ["reverting", "reverted", "failed"]);
}
