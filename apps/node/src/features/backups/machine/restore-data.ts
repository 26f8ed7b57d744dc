import type { MissingFiles } from "@flotilla/client";
import { nameOfMachine } from "../../../state/roster.js";
import type { CheckpointRecord, Source, Target } from "../../data/index.js";
import type { BackupContext, Job } from "../context.js";
import type { Layer } from "../layers.js";
import type { Restic } from "../restic/restic.js";
import { fillFromLayers } from "./fill.js";
import { damageError, MissingList } from "./missing-files.js";
import { createParents } from "./parent-directories.js";

/** A request to stage one target of a replacement from snapshots. */
export interface StageTask {
  readonly id: string;
  readonly record: CheckpointRecord;
  readonly target: Target;
  readonly layers: readonly Layer[];
  /** The snapshot's tag of that name, if the target has the path that was saved. */
  readonly parents?: string | undefined;
  /** Stages the readable files if others are damaged. A machine of 0.6.0 ignores this, and fails. */
  readonly skipDamaged?: boolean;
}

/**
 * Stages a target on this machine, and returns the damaged files that it has skipped. It has no effect until the
 * manager commits the replacement.
 */
export async function stageHere(
  { data, volumes, directory, view, machineId }: BackupContext,
  restic: Restic,
  { id, record, target, layers, parents, skipDamaged }: StageTask,
  job: Job,
): Promise<MissingFiles | null> {
  if (target.inPlace?.path) await createParents(target.inPlace.path, parents);

  const space = { pool: volumes.pool, dataDirectory: directory.path };
  const list = new MissingList(directory.path, layers);
  let missing: MissingFiles | undefined;
  const openSource = (signal: AbortSignal): Source => ({
    isFile: layers.some(({ file, to }) => file && to === ""),
    async fill(to) {
      await list.write(await fillFromLayers(restic, layers, to, signal, space));
      missing = await list.read();
      if (missing && !skipDamaged) throw damageError(missing, nameOfMachine(view, machineId));
    },
  });
  await data.sessions.stage(id, record, target, openSource, job.signal);
  return missing ?? null;
}
