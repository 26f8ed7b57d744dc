import type { RolloutRecord } from "../../../state/records.js";

/** Tells whether a rollout changes units without a further command. */
export function isMoving(rollout: RolloutRecord | undefined): boolean {
  return rollout?.phase === "running" || rollout?.phase === "reverting";
}
