import type { CheckpointRecord, Source, Target } from "../../data/index.js";
import type { BackupContext, Job } from "../context.js";
import type { Layer } from "../layers.js";
import type { Restic } from "../restic/restic.js";
import { fillFromLayers } from "./fill.js";
import { createParents } from "./parent-directories.js";

/** A request to stage one target of a replacement from snapshots. */
export interface StageTask {
  readonly id: string;
  readonly record: CheckpointRecord;
  readonly target: Target;
  readonly layers: readonly Layer[];
  /** The snapshot's tag of that name, if the target has the path that was saved. */
  readonly parents?: string | undefined;
}

/** Stages a target on this machine. It has no effect until the manager commits the replacement. */
export async function stageHere(
  { data, volumes, directory }: BackupContext,
  restic: Restic,
  { id, record, target, layers, parents }: StageTask,
  job: Job,
): Promise<null> {
  if (target.inPlace?.path) await createParents(target.inPlace.path, parents);

  const space = { pool: volumes.pool, dataDirectory: directory.path };
  const openSource = (signal: AbortSignal): Source => ({
    isFile: layers.some(({ file, to }) => file && to === ""),
    fill: (to) => fillFromLayers(restic, layers, to, signal, space),
  });
  await data.sessions.stage(id, record, target, openSource, job.signal);
  return null;
}
