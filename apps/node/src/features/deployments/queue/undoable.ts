import type { DeploymentRecord } from "../records.js";

/**
 * Tells whether a plain rollback undoes a deployment, if no later one is such a change. An `up`
 * counts unless it has succeeded without a revision, and a rollback once it is submitted.
 */
export function isUndoable({ action, phase, revision, tasks }: DeploymentRecord): boolean {
  if (action === "rollback") return tasks !== undefined;
  return action === "up" && (phase !== "done" || revision !== undefined);
}
