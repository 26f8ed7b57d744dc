import { mkdir } from "node:fs/promises";
import { dirname, join } from "node:path";
import {
  type CheckpointRecord,
  InPlace,
  isWithin,
  resolvePath,
  type Source,
  type Target,
} from "../../data/index.js";
import { FILE_ENTRY, runProgram } from "../../volumes/index.js";
import type { BackupContext, Job } from "../context.js";
import type { Item } from "../items.js";
import type { Layer } from "../layers.js";
import type { Restic } from "../restic/restic.js";
import type { Snapshot } from "../restic/snapshots.js";
import { fillFromLayers } from "./fill.js";

/** A request to make a new copy of a volume, or to replace a path, from a snapshot. */
export interface RestoreTask extends Pick<Item, "type" | "name" | "owner"> {
  /** The ID of the new copy. For a path, it names the place of the replaced data. */
  readonly id: string;
  readonly snapshot: Pick<Snapshot, "id" | "file">;
}

/** A request to stage one target of a replacement from a snapshot. */
export interface StageTask {
  readonly id: string;
  readonly record: CheckpointRecord;
  readonly target: Target;
  readonly snapshot: RestoreTask["snapshot"];
  /** They take the place of `snapshot`. A manager of an earlier release sends none. */
  readonly layers?: readonly Layer[];
}

/** Restores layers beside a path, and calls `install` with the restored file or directory. */
export async function restoreBeside(
  restic: Restic,
  layers: readonly Layer[],
  path: string,
  signal: AbortSignal,
  install: (restored: string) => Promise<void>,
): Promise<void> {
  const draft = `${path}.flotilla-restoring`;
  const erase = (): Promise<unknown> =>
    runProgram(["rm", "-rf", "--one-file-system", "--", draft], new AbortController().signal);
  await erase();
  await mkdir(draft, { recursive: true });
  try {
    await fillFromLayers(restic, layers, draft, signal);
    await install(layers[0]?.file ? join(draft, FILE_ENTRY) : draft);
    await runProgram(["sync", "--", dirname(path)], signal);
  } finally {
    await erase();
  }
}

/** Stages a target on this machine. It has no effect until the manager commits the replacement. */
export async function stageHere(
  context: BackupContext,
  restic: Restic,
  { id, record, target, snapshot, layers = [{ ...snapshot, to: "" }] }: StageTask,
  { signal }: Job,
): Promise<null> {
  const source = (either: AbortSignal): Source => sourceOf(context, restic, layers, either);
  await context.data.sessions.stage(id, record, target, source, signal);
  return null;
}

/**
 * Restores one item for a manager that cannot use `replaceData`. A volume gets a new copy, to which the
 * manager then moves it. A path is replaced at once. Returns where its earlier files are, if it had any.
 */
export async function restoreHere(
  context: BackupContext,
  restic: Restic,
  { type, name, id, snapshot, owner }: RestoreTask,
  { signal }: Job,
): Promise<string | null> {
  const { volumes, data, directory, closing } = context;
  const source = sourceOf(context, restic, [{ ...snapshot, to: "" }], signal);
  if (type === "volume") {
    await volumes.local.disk.create({ name, id }, source.fill);
    await volumes.local.announce({ name, id }, { ...owner });
    return null;
  }
  const own = [directory.path, restic.location].filter(
    (one) => one === directory.path || one.startsWith("/"),
  );
  const spared = await Promise.all(own.map(resolvePath));
  // No record would resume the installation, so only the daemon's end aborts it.
  const place = new InPlace(
    { path: await resolvePath(name), earlier: "keep", spared },
    id,
    closing,
  );
  let hold: Disposable;
  try {
    await place.stage(source);
    // A unit that only reads would keep the earlier files.
    hold = await data.holds.hold(
      (model) =>
        ((model.pod ?? model.container)?.binds ?? []).some((bind) => isWithin(bind.source, name)),
      signal,
    );
  } catch (error) {
    await place.drop();
    throw error;
  }
  using _hold = hold;
  return (await place.install()).join(" and ") || null;
}

function sourceOf(
  { volumes, directory }: BackupContext,
  restic: Restic,
  layers: readonly Layer[],
  signal: AbortSignal,
): Source {
  const space = { pool: volumes.pool, dataDirectory: directory.path };
  return {
    isFile: layers.some(({ file, to }) => file && to === ""),
    fill: (to) => fillFromLayers(restic, layers, to, signal, space),
  };
}
