import type { DeploymentRecord } from "../records.js";

/**
 * Tells whether a plain rollback undoes a deployment, if no later one is such a change. An `up`
 * counts unless it has succeeded without a revision, and a rollback once it is submitted. The rollback
 * of an atomic `up` is a part of that.
 */
export function isUndoable({ action, phase, revision, tasks, undoes }: DeploymentRecord): boolean {
  if (action === "rollback") return tasks !== undefined && undoes === undefined;
  return action === "up" && (phase !== "done" || revision !== undefined);
}
