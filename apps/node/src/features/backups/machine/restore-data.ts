import type { MissingFiles } from "@flotilla/client";
import { shellWord } from "@flotilla/internal";
import { NodeError } from "../../../errors.js";
import { nameOfMachine } from "../../../state/membership/roster.js";
import { type CheckpointRecord, resolvePath, type Source, type Target } from "../../data/index.js";
import type { BackupContext, Job } from "../context.js";
import type { Layer } from "../layers.js";
import { type ExpectedDisks, lackedMounts, lostMountsText } from "../lost-mounts.js";
import type { Restic } from "../restic/restic.js";
import { fillFromLayers } from "./fill.js";
import { listMountPoints, mountsTag } from "./host-paths.js";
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
  /** Stages the readable files if others are damaged. */
  readonly skipDamaged?: boolean;
  /** The disks that must be mounted. */
  readonly disks?: readonly ExpectedDisks[] | undefined;
}

/**
 * Stages a target on this machine, and returns the damaged files that it has skipped. It has no effect until the
 * manager commits the replacement.
 */
export async function stageHere(
  { data, volumes, directory, view, machineId }: BackupContext,
  restic: Restic,
  { id, record, target, layers, parents, skipDamaged, disks = [] }: StageTask,
  job: Job,
): Promise<MissingFiles | null> {
  for (const expected of disks) await requireMounted(expected);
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

/** Throws if a path lacks a disk. Its files would otherwise land below the bare mount point. */
async function requireMounted({ name, path, mounts, backup }: ExpectedDisks): Promise<void> {
  const present = await mountsTag(await resolvePath(path), await listMountPoints());
  const lost = lackedMounts(mounts, present);
  if (lost.length === 0) return;

  // The backup that notes the move may save the bare mount point, and is then the newest.
  const move = `run flotilla backup run --moved ${shellWord(name)}, and then repeat this command with --backup ${shellWord(backup)}`;
  throw new NodeError("failed", lostMountsText(lost, path), {
    hint: `mount the disk and try again; if the disk has failed or the data has moved, ${move}`,
  });
}
