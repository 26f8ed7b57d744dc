import { join } from "node:path";
import { isWithin, shellWord } from "@flotilla/internal";
import { splitName } from "../../data/index.js";
import { VolumeDisk } from "../../volumes/index.js";
import { restoreCommand } from "../controller/restore-advice.js";
import { type Item, volumeKey } from "../items.js";
import { hasFiles, type Layer } from "../layers.js";
import { fillFromLayers } from "../machine/fill.js";
import { hostPathOf } from "../machine/item-files.js";
import { createParents } from "../machine/parent-directories.js";
import type { Restic } from "../restic/restic.js";
import type { Snapshot } from "../restic/snapshots.js";
import { layersOfItem } from "./item-layers.js";
import { acceptMissing, type Losses } from "./losses.js";
import { type RecoveryOptions, rethrowFor } from "./options.js";
import { PathRestorer } from "./path-restorer.js";
import { Progress } from "./progress.js";
import type { NewCopy } from "./rehome.js";
import { type OldMachines, Survivors } from "./survivors.js";

/** The data of a backup. */
export interface SavedData {
  readonly items: readonly Item[];
  /** The newest good snapshots, by the keys of their items. */
  readonly newest: ReadonlyMap<string, Snapshot>;
  /** The IDs of the old cluster's workers. */
  readonly workers: ReadonlySet<string>;
  readonly machines: OldMachines;
}

/** The result of {@link restoreItems}. */
export interface RestoredItems {
  /** By the keys of the items that were restored. */
  readonly copies: Map<string, NewCopy>;
  /** Tell the user what is missing, or is not where it was. */
  readonly notes: string[];
}

/** Puts a backup's volumes and paths on this machine. After an interruption, another call continues. */
export async function restoreItems(
  restic: Restic,
  saved: SavedData,
  options: RecoveryOptions,
  losses: Losses,
): Promise<RestoredItems> {
  const { signal } = new AbortController();
  const wantsSnapshots = (name: string): boolean =>
    saved.items.some((item) => item.name === name && item.method === "snapshot");
  const disk = new VolumeDisk(join(options.dataDirectory, "volumes"), signal, wantsSnapshots);
  await disk.openPool();
  await using _pool = { [Symbol.asyncDispose]: () => disk.pool.close() };
  await disk.clearScratch();

  const restorer = new ItemRestorer(restic, disk, saved, options);
  const placed = saved.items.filter((item) => item.machine !== "");
  for (const item of placed.sort(outermostFirst)) {
    const restore = async (): Promise<readonly Layer[] | undefined> => {
      await restorer.restore(item);
      return restorer.downloads.get(item.key);
    };
    await losses.watch(item.name, restore).catch(rethrowFor(item.name));
  }
  losses.add(...restorer.gaps);
  return restorer;
}

/** Orders data before the data inside it. Among the names of one path, those that are written come first. */
function outermostFirst(a: Item, b: Item): number {
  const [placeOfA, placeOfB] = [hostPathOf(a) ?? a.name, hostPathOf(b) ?? b.name];
  if (placeOfA !== placeOfB) return placeOfA < placeOfB ? -1 : 1;
  return Number(a.isReadOnly ?? false) - Number(b.isReadOnly ?? false);
}

class ItemRestorer implements RestoredItems {
  readonly copies = new Map<string, NewCopy>();
  readonly notes: string[] = [];
  /** The names of the data that is missing, although neither its settings nor an option leave it out. */
  readonly gaps: string[] = [];
  /** The layers that each item was filled from, in this attempt or an earlier one, by its key. */
  readonly downloads = new Map<string, readonly Layer[]>();
  readonly #restic: Restic;
  readonly #disk: VolumeDisk;
  readonly #saved: SavedData;
  readonly #options: RecoveryOptions;
  readonly #progress: Progress;
  readonly #paths: PathRestorer;
  readonly #survivors: Survivors;
  /** The snapshots to restore from. Data that has survived has none here. */
  readonly #newest: Map<string, Snapshot>;
  /** The names of the items that have survived. */
  readonly #adopted = new Set<string>();

  constructor(restic: Restic, disk: VolumeDisk, saved: SavedData, options: RecoveryOptions) {
    this.#restic = restic;
    this.#disk = disk;
    this.#saved = saved;
    this.#options = options;
    this.#progress = new Progress(options.dataDirectory);
    this.#paths = new PathRestorer(this.#progress, saved.workers, options);
    this.#survivors = new Survivors(restic, this.#paths, saved, options);
    this.#newest = new Map(saved.newest);
  }

  /** Uses an item's files if they have survived, or restores them, or adds a note that says why it cannot. */
  async restore(item: Item): Promise<void> {
    this.notes.push(...(await this.#survivors.restoreLink(item)));
    if (await this.#adopt(item)) return;

    const snapshot = item.method === "none" ? undefined : this.#saved.newest.get(item.key);
    if (snapshot === undefined || !hasFiles(snapshot)) return this.#noteNoFiles(item, snapshot);

    // A part of a volume has been restored with that volume.
    const [volume, subpath] = splitName(item.name);
    if (subpath !== "") {
      const copy = this.copies.get(volumeKey(volume));
      if (copy === undefined) return this.#notePostponed(item, "its volume was not");
      if (this.#adopted.has(volume)) return this.#noteLostPart(item);
      this.copies.set(item.key, copy);
      return;
    }
    if (this.#options.skipData) return this.#notePostponed(item, "--no-data was given");

    const path = hostPathOf(item);
    if (path === undefined) return this.#restoreAsVolume(item, snapshot);
    const obstacle = await this.#paths.findObstacle(item, path, snapshot);
    if (obstacle === undefined) return this.#restoreAtPath(item, path, snapshot);
    if (item.type === "path") return this.#notePostponed(item, obstacle);

    await this.#restoreAsVolume(item, snapshot);
    this.notes.push(
      `${path} was restored into the volume ${item.name}, because ${obstacle}. To use the path again, set it to in-place in x-flotilla.binds, or with Bind= in a folder's [X-Folder].`,
    );
  }

  /** Gives an item the files that are at its path, if they have survived. Tells whether it has. */
  async #adopt(item: Item): Promise<boolean> {
    const path = hostPathOf(item);
    const [volume, subpath] = splitName(item.name);
    const outer = this.copies.get(volumeKey(volume));
    if (path === undefined || (subpath !== "" && outer?.path === undefined)) return false;
    const note = await this.#survivors.find(item);
    if (note === undefined) return false;

    await this.#paths.adopt(item, path);
    this.#adopted.add(item.name);
    this.notes.push(note);
    if (outer !== undefined) {
      this.copies.set(item.key, outer);
      return true;
    }
    const id = this.#progress.begin(item.key, "survivor");
    if (item.type === "volume") await this.#disk.link({ name: item.name, id }, path);
    this.copies.set(item.key, { id, isPooled: false, path });
    return true;
  }

  /** Keeps the restore of a volume away from its parts that have survived, as on a disk of their own. */
  async #spareSurvivingParts({ name }: Item): Promise<void> {
    for (const part of this.#saved.items) {
      const isPart = part.name !== name && splitName(part.name)[0] === name;
      if (isPart && (await this.#survivors.find(part))) this.#newest.delete(part.key);
    }
  }

  async #restoreAsVolume(item: Item, snapshot: Snapshot): Promise<void> {
    this.#options.say(`Restoring ${item.name} from ${snapshot.began}`);
    const copy = { name: item.name, id: this.#progress.begin(snapshot.id, "volume") };
    const fill = this.#fillerOf(item, this.#disk.pool);
    if (!(await this.#disk.has(copy))) await this.#disk.create(copy, fill);
    this.copies.set(item.key, { id: copy.id, isPooled: await this.#disk.isInPool(copy) });
  }

  async #restoreAtPath(item: Item, path: string, snapshot: Snapshot): Promise<void> {
    this.#options.say(`Restoring ${path} from ${snapshot.began}`);
    await this.#spareSurvivingParts(item);
    const id = this.#progress.begin(snapshot.id, "path");
    const source = { isFile: snapshot.file !== undefined, fill: this.#fillerOf(item) };
    const excluded = this.#pathsLeftOut(item);
    await createParents(path, snapshot.parents);
    const kept = await this.#paths.restore({ ...item, excluded }, path, id, source);
    if (kept.length > 0) {
      this.notes.push(`The files that were at ${path} are kept as ${kept.join(" and ")}.`);
    }

    if (item.type === "volume") await this.#disk.link({ name: item.name, id }, path);
    this.copies.set(item.key, { id, isPooled: false, path });
  }

  /** Lists the relative paths of other items inside an item, except its own parts that come back with it. */
  #pathsLeftOut(item: Item): string[] {
    const { layers } = layersOfItem(item, this.#saved.items, this.#newest);
    const isRestored = (subpath: string): boolean => layers.some(({ to }) => isWithin(to, subpath));
    return (item.excluded ?? []).filter((subpath) => !isRestored(subpath));
  }

  /** Returns the function that downloads an item into a directory, and notes the files that it will lack. */
  #fillerOf(item: Item, pool?: VolumeDisk["pool"]): (directory: string) => Promise<void> {
    const { layers, lacking } = layersOfItem(item, this.#saved.items, this.#newest);
    this.downloads.set(item.key, layers);
    for (const inner of lacking) {
      this.notes.push(`${item.name} was restored without ${inner}, whose files are in no backup.`);
      this.gaps.push(item.name);
    }
    const { signal } = new AbortController();
    return async (directory) => {
      const missing = await fillFromLayers(this.#restic, layers, directory, signal, { pool });
      await acceptMissing(layers, missing, this.#options);
    };
  }

  #noteNoFiles(item: Item, dump: Snapshot | undefined): void {
    const { type, name, method, path, machine } = item;
    let reason = method === "none" ? "it is excluded from backups" : "it has no backup";
    if (dump) reason = `its backup is a dump, which flotilla backup dump ${shellWord(name)} prints`;

    const isWholeVolume = type === "volume" && splitName(name)[1] === "";
    const command = `flotilla volume move --no-copy ${name} ${this.#options.machine.name}`;
    // The move links only a path that a manager has recorded.
    const linksPath =
      path !== undefined && !this.#options.isTrial && !this.#saved.workers.has(machine);
    const purpose = linksPath
      ? `Put any files that you have at ${path}. To start with what is there`
      : "To start without its data";
    const advice = isWholeVolume ? ` ${purpose}: ${command}` : "";
    this.notes.push(`${name} was not restored: ${reason}.${advice}`);
    if (method !== "none" && !this.#options.skipData) this.gaps.push(name);
  }

  #noteLostPart({ name }: Item): void {
    const command = `flotilla backup restore ${shellWord(name)}`;
    this.notes.push(
      `${name} was not restored: only the folder around it has survived. To restore it: ${command}`,
    );
    if (!this.#options.skipData) this.gaps.push(name);
  }

  #notePostponed({ name }: Item, reason: string): void {
    const command = restoreCommand(splitName(name)[0], this.#options.machine.name);
    this.notes.push(`${name} was not restored: ${reason}. To restore it: ${command}`);
    if (!this.#options.skipData) this.gaps.push(name);
  }
}
