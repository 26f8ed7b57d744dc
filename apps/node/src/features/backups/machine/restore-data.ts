import type { CheckpointRecord, Source, Target } from "../../data/index.js";
import type { BackupContext, Job } from "../context.js";
import type { Layer } from "../layers.js";
import type { Restic } from "../restic/restic.js";
import { fillFromLayers } from "./fill.js";

/** A request to stage one target of a replacement from snapshots. */
export interface StageTask {
  readonly id: string;
  readonly record: CheckpointRecord;
  readonly target: Target;
  readonly layers: readonly Layer[];
}

/** Stages a target on this machine. It has no effect until the manager commits the replacement. */
export async function stageHere(
  { data, volumes, directory }: BackupContext,
  restic: Restic,
  { id, record, target, layers }: StageTask,
  job: Job,
): Promise<null> {
  const space = { pool: volumes.pool, dataDirectory: directory.path };
  const openSource = (signal: AbortSignal): Source => ({
    isFile: layers.some(({ file, to }) => file && to === ""),
    fill: (to) => fillFromLayers(restic, layers, to, signal, space),
  });
  await data.sessions.stage(id, record, target, openSource, job.signal);
  return null;
}
