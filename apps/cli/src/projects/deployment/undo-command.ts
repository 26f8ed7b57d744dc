import type { Undo } from "@flotilla/internal/compose";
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
