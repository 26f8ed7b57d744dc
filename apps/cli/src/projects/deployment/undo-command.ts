import { ClientError, type DeploymentInfo } from "@flotilla/client";
import { ownUndoOf, type Undo, undoOf } from "@flotilla/internal/compose";
import type { Context } from "../../command-context.js";
import { printable } from "../../output/printable.js";
import { longTime } from "../../output/times.js";

/** Returns the command for a rollback. */
export function undoCommand(project: string, { revision, dataAt }: Undo): string {
  const option = dataAt === undefined ? "" : "--data ";
  return `flotilla compose -p ${project} rollback ${option}${revision}`;
}

/** Offers a rollback that also undoes an earlier deployment, and says which writes it discards. */
export function earlierUndoText(project: string, undo: Undo): string {
  const { dataAt } = undo;
  const loss =
    dataAt === undefined ? "" : `, and discard the data written since ${longTime(dataAt)}`;
  return `To also undo the earlier failed deployment${loss}: ${undoCommand(project, undo)}`;
}

/** Returns the lines that offer to undo an `up` which has succeeded after a checkpoint. An update prints its own. */
export function checkpointUndoText(deployment: DeploymentInfo): string {
  const { project, action, phase, updates } = deployment;
  const own = undoWithData(deployment);
  if (own === undefined || action !== "up" || phase !== "done" || updates) return "";

  const lines = [`To undo this up, with its data: ${undoCommand(project, own)}`];
  const undo = undoOf(deployment);
  if (undo?.includesEarlier) lines.push(earlierUndoText(project, undo));
  return `${lines.join("\n")}\n`;
}

/** Returns the last hint of a deployment that has failed after its checkpoint. It has the cluster plan the rollback. */
export async function checkpointUndoHint(
  { api }: Context,
  deployment: DeploymentInfo,
): Promise<string | undefined> {
  const { project, action } = deployment;
  const own = undoWithData(deployment);
  if (own === undefined) return undefined;

  const { revision } = own;
  try {
    await api.deployments.plan(project, { action: "rollback", data: true, revision });
  } catch (error) {
    if (!ClientError.is(error)) throw error;
    const history = `flotilla compose -p ${project} history`;
    return printable(`the checkpoint cannot be restored now: ${error.message}; see ${history}`);
  }
  const command = undoCommand(project, own);
  return `to return to the services and the data from before this ${action}, run ${command}`;
}

function undoWithData(deployment: DeploymentInfo): Undo | undefined {
  const isTaken = deployment.data === "done" && deployment.checkpointOf !== undefined;
  return isTaken ? ownUndoOf(deployment) : undefined;
}
