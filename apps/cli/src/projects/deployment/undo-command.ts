import type { DeploymentInfo } from "@flotilla/client";
import { undoOf } from "@flotilla/internal/compose";

/** Returns the command that undoes a deployment, unless that has changed nothing. */
export function undoCommand(deployment: DeploymentInfo): string | undefined {
  const undo = undoOf(deployment);
  if (undo === undefined) return undefined;
  const option = undo.data ? "--data " : "";
  return `flotilla compose -p ${deployment.project} rollback ${option}${undo.revision}`;
}
