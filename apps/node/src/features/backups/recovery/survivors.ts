import { lstat } from "node:fs/promises";
import { dirname } from "node:path";
import { isWithin, shellWord } from "@flotilla/internal";
import { below, resolvePath } from "../../data/index.js";
import { FILE_ENTRY } from "../../volumes/index.js";
import type { Item } from "../items.js";
import { hasFiles } from "../layers.js";
import { isNetworkMount } from "../location.js";
import { isEmpty, isMissing } from "../machine/host-paths.js";
import { hostPathOf } from "../machine/item-files.js";
import { ResticError } from "../restic/errors.js";
import { walkFiles } from "../restic/files.js";
import type { Restic } from "../restic/restic.js";
import type { Snapshot } from "../restic/snapshots.js";
import { type Comparison, type Expected, type Found, inspectPath } from "./inspect-path.js";
import { chooseLink, createLink, type Links } from "./lost-links.js";
import type { RecoveryOptions } from "./options.js";
import { isLocalPath, type PathRestorer } from "./path-restorer.js";
import type { SavedData } from "./restore-items.js";

/** The facts about the old cluster's machines that tell where their data may have survived. */
export interface OldMachines {
  /** When their backup began, in milliseconds since the epoch. */
  readonly time: number;
  readonly count: number;
  /** By the ID of the machine. */
  readonly links: ReadonlyMap<string, Links>;
}

/** Finds the paths whose files have outlived the old machine's system disk, also behind a lost link. */
export class Survivors {
  readonly #restic: Restic;
  readonly #paths: PathRestorer;
  readonly #saved: SavedData;
  readonly #options: RecoveryOptions;
  /** By an item's key and a real path, because a comparison reads a whole library's names. */
  readonly #found = new Map<string, Found>();

  constructor(restic: Restic, paths: PathRestorer, saved: SavedData, options: RecoveryOptions) {
    this.#restic = restic;
    this.#paths = paths;
    this.#saved = saved;
    this.#options = options;
  }

  /** Returns the note for the user if an item's path has its data, and otherwise undefined. */
  async find(item: Item): Promise<string | undefined> {
    const given = hostPathOf(item);
    if (given === undefined) return undefined;
    const found = await this.#inspect(item, given);
    if (found.kind !== "survivor") return undefined;

    // A user who names a backup wants the projects as they were then, and the restore keeps the later files.
    const { backup, skipData } = this.#options;
    const returnsToBackup = backup !== undefined && !skipData && isLocalPath(item);
    if (returnsToBackup && found.comparison?.hasLaterWork) return undefined;
    return this.#describe(item, given, found.comparison);
  }

  /** Recreates the link through which an item's path led, if its target is here. Returns notes for the user. */
  async restoreLink(item: Item): Promise<string[]> {
    const given = hostPathOf(item);
    const links = this.#saved.machines.links.get(item.machine) ?? {};
    const target = given === undefined ? undefined : links[given];
    if (given === undefined || target === undefined || this.#options.isTrial) return [];

    // A link that is there is the user's choice, wherever it leads.
    const isLink = (await lstat(given).catch(() => undefined))?.isSymbolicLink();
    if (isLink || (await resolvePath(given)) === (await resolvePath(target))) return [];

    const link = await chooseLink(given, links);
    const obstacle = link && (await this.#obstacleToLink(item, given, target));
    if (link === undefined || obstacle !== undefined) {
      const command = `ln -sT ${shellWord(target)} ${shellWord(given)}`;
      return [
        `${given} led to ${target} through a symbolic link, which was not recreated: ${obstacle ?? "this machine lacks that path"}. If its disk has survived, it may have newer files. To use those, move ${given} away, and restart its containers after this command: ${command}`,
      ];
    }

    const kept = await createLink(link, this.#parentsOf(link.path, item));
    const notes = [`Recreated the symbolic link ${link.path}, which leads to ${link.target}.`];
    if (kept !== undefined) notes.push(`The files that were at ${link.path} are kept as ${kept}.`);
    return notes;
  }

  /** Returns why an item's path must not lead to its earlier target again, if there is a reason. */
  async #obstacleToLink(item: Item, given: string, target: string): Promise<string | undefined> {
    // A machine reports its links itself. A worker must not choose where a manager writes.
    if (this.#saved.workers.has(item.machine)) return "only a worker has recorded it";

    const { kind } = await this.#inspect(item, target);
    if (kind === "other") return "that path has other files";
    const isFilled = this.#snapshotOf(item) !== undefined && !this.#options.skipData;
    if (kind === "nothing" && !isFilled) return "that path has no files";

    const isFree = (await isMissing(given)) || (await isEmpty(given));
    const givesWay = kind === "survivor" && isLocalPath(item);
    return isFree || givesWay ? undefined : `this machine has files at ${given}`;
  }

  async #inspect(item: Item, given: string): Promise<Found> {
    const path = await resolvePath(given).catch(() => undefined);
    if (path === undefined) return { kind: "other" };
    const key = `${item.key} ${path}`;
    const found = this.#found.get(key) ?? (await this.#inspectRealPath(item, path));
    this.#found.set(key, found);
    return found;
  }

  async #inspectRealPath(item: Item, path: string): Promise<Found> {
    const { isTrial, skipData } = this.#options;
    const { time, count } = this.#saved.machines;
    const snapshot = this.#snapshotOf(item);

    // The original, or an old machine that has survived, may be using these files on a file server.
    const mayBeInUse = isTrial || (skipData && count > 1 && (await isNetworkMount(path)));
    if (mayBeInUse || !(await this.#paths.mayAdopt(item, path, snapshot))) return { kind: "other" };

    const expected = {
      time: snapshot?.time ?? time,
      apart: (item.excluded ?? []).map((subpath) => below(path, subpath)),
      isLocal: isLocalPath(item),
      wasAlone: count <= 1,
    };
    if (snapshot === undefined) return inspectPath(path, expected);
    try {
      return await inspectPath(path, { ...expected, walk: this.#walkerOf(snapshot) });
    } catch (error) {
      if (!(error instanceof ResticError)) throw error;
      // A damaged backup must not keep the original files from use. Any others still give way to it.
      return inspectPath(path, { ...expected, wasAlone: false });
    }
  }

  #walkerOf({ id, file }: Snapshot): Expected["walk"] {
    const { signal } = new AbortController();
    return (visit) => walkFiles(this.#restic, id, file ? FILE_ENTRY : "", visit, signal);
  }

  /** Returns the snapshot with an item's files. */
  #snapshotOf({ key, method }: Item): Snapshot | undefined {
    const snapshot = method === "none" ? undefined : this.#saved.newest.get(key);
    return snapshot && hasFiles(snapshot) ? snapshot : undefined;
  }

  /** Returns a `parents` tag that describes the directories above a link. Its own item may have no backup. */
  #parentsOf(link: string, { machine }: Item): string | undefined {
    return this.#saved.items
      .filter((item) => item.machine === machine && isWithin(hostPathOf(item) ?? "", dirname(link)))
      .map((item) => this.#snapshotOf(item)?.parents)
      .find((parents) => parents !== undefined);
  }

  #describe(item: Item, path: string, comparison: Comparison | undefined): string {
    const used = `${path} has files on this machine, and is used as it is`;
    const snapshot = this.#snapshotOf(item);
    if (snapshot === undefined || comparison === undefined) {
      const isDump = item.method !== "none" && this.#saved.newest.get(item.key)?.method === "dump";
      const dump = `flotilla backup dump ${shellWord(item.name)}`;
      return isDump
        ? `${used}. Its backup is a dump, which ${dump} prints.`
        : `${used}. It has no backup with readable files.`;
    }

    const { hasLaterWork, missing, older } = comparison;
    const age = hasLaterWork ? "is newer than" : "matches";
    const lack = missing > 0 ? `, and lacks ${missing} of that backup's files` : "";
    const stale = older > 0 ? `, and has older versions of ${older} of its files` : "";
    const { backup } = this.#options;
    const option = backup === undefined ? "" : ` --backup ${shellWord(backup)}`;
    const command = `flotilla backup restore ${shellWord(item.name)}${option}`;
    return `${used}. It ${age} its backup of ${snapshot.began}${lack}${stale}. To return it to that backup: ${command}`;
  }
}
