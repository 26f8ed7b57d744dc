import { existsSync } from "node:fs";
import { mkdir, readdir, realpath, rename, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { BackupRepository } from "@flotilla/client";
import * as v from "valibot";
import { NodeError } from "../../../errors.js";
import { toJobError } from "../../../job-error.js";
import { readJsonFile, writeJsonFile } from "../../../pki/files.js";
import { shellWord } from "../../../shell-word.js";
import { splitName } from "../../data/index.js";
import { loadImageArchive } from "../../images/index.js";
import { newCopyId, VolumeDisk } from "../../volumes/index.js";
import { type Manifest, STORE_FILE, unsealState } from "../cluster-state.js";
import { restoreCommand } from "../controller/restore-advice.js";
import { IMAGE_FILE } from "../controller/save-cluster.js";
import { workDirectory } from "../credentials.js";
import { CLUSTER, type Item, volumeKey } from "../items.js";
import { hasFiles } from "../layers.js";
import { fillFromLayers } from "../machine/fill.js";
import { restoreBeside } from "../machine/restore-data.js";
import { redact } from "../restic/errors.js";
import { Restic } from "../restic/restic.js";
import {
  findBackup,
  listSnapshots,
  newestByItem,
  type Snapshot,
  withoutIncomplete,
} from "../restic/snapshots.js";
import { readStream, restoreFiles } from "../restic/transfer.js";
import { layersOfItem } from "./item-layers.js";
import { type NewCopy, type NewMachine, rehome } from "./rehome.js";

/** The inputs of `flotillad init --restore-from`. */
export interface RecoveryOptions {
  readonly repository: BackupRepository;
  /** The ID of a backup. Default: the newest. */
  readonly backup: string | undefined;
  /** Leaves all volumes and paths in the repository. Their units wait. */
  readonly skipData: boolean;
  /** The original cluster may still run, so the new one must not act in its name. */
  readonly isTrial: boolean;
  readonly dataDirectory: string;
  readonly machine: NewMachine;
  readonly say: (text: string) => void;
}

/** The files that `flotillad init --restore` takes. Disposing of it deletes them. */
export interface Recovery extends AsyncDisposable {
  readonly store: string;
  readonly clusterKey: string;
  /** What the user still has to do. */
  readonly notes: readonly string[];
}

/** The ID of the copy that each snapshot was restored to, so that a repeated command continues. */
const Progress = v.record(v.string(), v.string());

/**
 * Puts a backup's volumes, paths and images on an empty machine, and returns a store in which they
 * belong to it. No daemon runs yet, so no unit can start before its data is complete.
 */
export async function recover(options: RecoveryOptions): Promise<Recovery> {
  const { repository, dataDirectory, machine, skipData, isTrial, say } = options;
  const { signal } = new AbortController();
  const work = workDirectory(dataDirectory);
  const restic = await Restic.open(repository, work);
  try {
    const all = await listSnapshots(restic, signal);
    const state = chooseState(all, options);
    say(`Restoring cluster ${state.cluster} from backup ${state.backup} of ${state.began}.`);
    const directory = join(restic.scratch, CLUSTER);
    await mkdir(directory);
    await restoreFiles(restic, state.id, directory, signal);
    const manifest = await unsealState(directory, repository.password);
    const time = options.backup === undefined ? Number.POSITIVE_INFINITY : state.time;
    const good = withoutIncomplete(all, manifest.incomplete);
    const notes: string[] = [];
    const images = await restoreImages(restic, manifest, all, options, notes);
    const newest = newestByItem(good, { ...state, time });
    const copies = await restoreItems(restic, manifest, newest, options, notes);
    for (const { name, reason } of manifest.omitted ?? []) {
      notes.push(`${name} is in no backup: ${reason}.`);
    }
    const store = join(directory, "restored.db");
    const restored = {
      machine,
      manifest,
      copies,
      images,
      newest,
      keepsMachines: skipData,
      isTrial,
    };
    notes.push(...(await rehome(join(directory, STORE_FILE), store, dataDirectory, restored)));
    const clusterKey = join(directory, "cluster.key");
    await writeFile(clusterKey, manifest.clusterKey, { mode: 0o600 });
    return {
      store,
      clusterKey,
      notes,
      [Symbol.asyncDispose]: () => restic[Symbol.asyncDispose](),
    };
  } catch (error) {
    await restic[Symbol.asyncDispose]();
    throw error;
  }
}

function chooseState(all: readonly Snapshot[], { backup, repository }: RecoveryOptions): Snapshot {
  const states = all.filter(({ item }) => item === CLUSTER);
  const byCluster = new Map(states.map((one) => [one.cluster, one]));
  if (backup === undefined && byCluster.size > 1) {
    const choices = [...byCluster.values()].map(
      (one) => `${one.backup} (cluster ${one.cluster}, ${one.began})`,
    );
    throw new NodeError("bad-option", "the repository has backups of several clusters", {
      hint: `choose one with --backup: ${choices.join(", ")}`,
    });
  }
  const state = backup === undefined ? states.at(-1) : findBackup(states, backup);
  if (state !== undefined) return state;
  throw new NodeError(
    "not-found",
    `repository ${redact(repository.location)} has no backup of a cluster`,
    {
      hint: "give the repository of flotilla backup configure",
    },
  );
}

async function restoreImages(
  restic: Restic,
  manifest: Manifest,
  all: readonly Snapshot[],
  { dataDirectory, say }: RecoveryOptions,
  notes: string[],
): Promise<string[]> {
  const loaded: string[] = [];
  for (const digest of manifest.images) {
    const name = `image ${digest.slice(7, 19)}`;
    const snapshot = all.findLast(({ item, images }) => item === "image" && images === digest);
    if (snapshot === undefined) {
      notes.push(`The backup lacks ${name}. Build or load it again.`);
      continue;
    }
    say(`Restoring ${name}`);
    const load = (archive: AsyncIterable<Uint8Array>) =>
      loadImageArchive(dataDirectory, digest, archive);
    await readStream(restic, snapshot.id, IMAGE_FILE, load, new AbortController().signal).catch(
      failed(name),
    );
    loaded.push(digest);
  }
  return loaded;
}

/** Returns the new copies, by the keys of the items that were restored. */
async function restoreItems(
  restic: Restic,
  { items }: Manifest,
  newest: ReadonlyMap<string, Snapshot>,
  { dataDirectory, skipData, machine, say }: RecoveryOptions,
  notes: string[],
): Promise<Map<string, NewCopy>> {
  const { signal } = new AbortController();
  const pooled = new Set(items.flatMap(({ name, method }) => (method === "snapshot" ? name : [])));
  const disk = new VolumeDisk(join(dataDirectory, "volumes"), signal, (name) => pooled.has(name));
  await disk.openPool();
  await using _pool = { [Symbol.asyncDispose]: () => disk.pool.close() };
  await disk.clearScratch();
  const file = join(workDirectory(dataDirectory), "restored.json");
  const progress = readJsonFile(file, Progress) ?? {};
  const copies = new Map<string, NewCopy>();
  const snapshotOf = ({ key, method }: Item): Snapshot | undefined =>
    method === "none" ? undefined : newest.get(key);
  // Outer data comes first. It would have files already once the data inside it is restored.
  const ordered = items.toSorted(
    (a, b) => b.type.localeCompare(a.type) || (a.name < b.name ? -1 : 1),
  );
  for (const item of ordered) {
    const { key, type, name } = item;
    if (item.machine === "") continue;
    const snapshot = snapshotOf(item);
    const [volume, subpath] = splitName(name);
    if (subpath !== "") {
      // It has come with its volume, if both have files.
      const copy = snapshot && hasFiles(snapshot) ? copies.get(volumeKey(volume)) : undefined;
      if (copy !== undefined) copies.set(key, copy);
      else notes.push(`${name} was not restored: ${obstacleToPart(item, snapshot, machine.name)}`);
      continue;
    }
    const isBegun = progress[snapshot?.id ?? ""] !== undefined;
    const path = type === "path" ? await realpath(name).catch(() => name) : undefined;
    const isTaken = path !== undefined && (await hasData(path));
    const obstacle = obstacleTo(item, snapshot, machine.name, skipData, isTaken && !isBegun);
    if (obstacle !== undefined || snapshot === undefined) {
      notes.push(`${name} was not restored: ${obstacle}`);
      continue;
    }
    say(`Restoring ${name} from ${snapshot.began}`);
    const id = progress[snapshot.id] ?? newCopyId();
    writeJsonFile(file, Object.assign(progress, { [snapshot.id]: id }));
    const { layers, lacking } = layersOfItem(item, items, newest);
    for (const inner of lacking) {
      notes.push(`${name} was restored without ${inner}, whose files are in no backup.`);
    }
    const fill = (directory: string) =>
      fillFromLayers(restic, layers, directory, signal, { pool: path ? undefined : disk.pool });
    if (path === undefined) {
      if (!(await disk.has({ name, id })))
        await disk.create({ name, id }, fill).catch(failed(name));
    } else if (existsSync(path)) {
      // An empty directory may be a mount point, which cannot be replaced.
      if (!snapshot.file) await fill(path).catch(failed(name));
    } else {
      const install = (restored: string) => rename(restored, path);
      await restoreBeside(restic, layers, path, signal, install).catch(failed(name));
    }
    copies.set(key, { id, isPooled: path === undefined && (await disk.isInPool({ name, id })) });
  }
  return copies;
}

/** Returns why an item cannot be restored, and what to do about it. */
function obstacleTo(
  { type, name, method }: Item,
  snapshot: Snapshot | undefined,
  machine: string,
  skipData: boolean,
  isTaken: boolean,
): string | undefined {
  const startEmpty =
    type === "volume"
      ? ` To start without its data: flotilla volume move --no-copy ${name} ${machine}`
      : "";
  if (snapshot === undefined) {
    return `${method === "none" ? "it is excluded from backups" : "it has no backup"}.${startEmpty}`;
  }
  if (snapshot.method === "dump") {
    return `its backup is a dump, which flotilla backup dump ${shellWord(name)} prints.${startEmpty}`;
  }
  const later = `To restore it: ${restoreCommand(name, machine)}`;
  if (skipData) return `--no-data was given. ${later}`;
  return isTaken ? `this machine has files there. ${later}` : undefined;
}

function obstacleToPart(item: Item, snapshot: Snapshot | undefined, machine: string): string {
  const own = obstacleTo({ ...item, type: "path" }, snapshot, machine, false, false);
  return (
    own ?? `its volume was not. To restore it: ${restoreCommand(splitName(item.name)[0], machine)}`
  );
}

async function hasData(path: string): Promise<boolean> {
  const entries = await readdir(path).catch(({ code }) => (code === "ENOENT" ? [] : [path]));
  return entries.some((entry) => entry !== "lost+found");
}

function failed(name: string): (cause: unknown) => never {
  return (cause) => {
    const { message, hint = "fix the cause" } = toJobError(cause);
    throw new NodeError("failed", `cannot restore ${name}: ${message}`, {
      hint: `${hint}; then repeat the command, or choose another backup with --backup`,
      cause,
    });
  };
}
