/** The facts of a deployment that decide how it is undone. */
export interface Undoable {
  readonly revision?: number;
  readonly checkpointOf?: number;
  readonly lastWorked?: { readonly revision: number; readonly hasCheckpoint: boolean };
}

/** The arguments of a rollback. */
export interface Undo {
  readonly revision: number;
  readonly data: boolean;
}

/** Returns the rollback that undoes a deployment, or undefined if that has changed nothing. */
export function undoOf({ revision, checkpointOf, lastWorked }: Undoable): Undo | undefined {
  if (lastWorked) return { revision: lastWorked.revision, data: lastWorked.hasCheckpoint };
  if (checkpointOf !== undefined) return { revision: checkpointOf, data: true };
  return revision === undefined ? undefined : { revision: revision - 1, data: false };
}
