/** The facts of a deployment that decide how it is undone. Times are in milliseconds since the epoch. */
export interface Undoable {
  readonly at: number;
  readonly phase: string;
  readonly revision?: number;
  readonly checkpointOf?: number;
  readonly lastWorked?: { readonly revision: number; readonly checkpointAt?: number };
}

/** A rollback that undoes a deployment. */
export interface Undo {
  readonly revision: number;
  /** Present if it restores data: the time since which writes are discarded. */
  readonly dataAt?: number;
  /** It also undoes an earlier deployment, which has failed. */
  readonly includesEarlier?: true;
}

/** A version that has stayed deployed for this long after its failure is taken to have been in use. */
const IN_USE_AFTER_MS = 7 * 86_400_000;

/** Returns the rollback that undoes a deployment, or undefined if that has changed nothing. */
export function undoOf(deployment: Undoable): Undo | undefined {
  const { at, phase, checkpointOf, lastWorked } = deployment;
  if (lastWorked === undefined) return ownUndoOf(deployment);

  const { revision, checkpointAt } = lastWorked;
  if (checkpointAt === undefined) {
    // Old code must not start on data that this deployment may have migrated.
    return checkpointOf === undefined ? { revision, includesEarlier: true } : ownUndoOf(deployment);
  }
  if (phase === "done" && at - checkpointAt > IN_USE_AFTER_MS) return ownUndoOf(deployment);
  return { revision, dataAt: checkpointAt, includesEarlier: true };
}

/** Returns the rollback to the state just before a deployment, even if an earlier one had failed. */
export function ownUndoOf({ at, revision, checkpointOf }: Undoable): Undo | undefined {
  if (checkpointOf !== undefined) return { revision: checkpointOf, dataAt: at };
  return revision === undefined ? undefined : { revision: revision - 1 };
}
