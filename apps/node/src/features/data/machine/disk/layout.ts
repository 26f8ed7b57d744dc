import { createHash } from "node:crypto";
import { realpath, stat } from "node:fs/promises";
import { join } from "node:path";
import { NodeError } from "../../../../errors.js";
import { ifMissing, type LocalVolumes, type Snapshot } from "../../../volumes/index.js";
import type { Part, Target } from "../../records.js";
import { isSameMount } from "../mounts.js";

/** The group of the checkpoints' snapshots in the pool. */
export const GROUP = "checkpoint";
/** The directory with the SQLite journals that cannot stay beside their replaced database. */
const JOURNALS = "replaced-journals";

/** Finds the live files of parts on this machine, and the places where checkpoints keep them. */
export class DiskLayout {
  readonly dataDirectory: string;
  readonly #local: LocalVolumes;

  constructor(local: LocalVolumes, dataDirectory: string) {
    this.dataDirectory = dataDirectory;
    this.#local = local;
  }

  /** Finds the live files of a part. Throws if they are missing. */
  async liveFilesOf({ name, id }: Part): Promise<{ path: string; isFile: boolean }> {
    const given = id === undefined ? name : await this.#local.expect({ name, id });
    const path = await realpath(given).catch(ifMissing(undefined));
    if (path !== undefined) return { path, isFile: !(await stat(path)).isDirectory() };
    throw new NodeError("not-found", `${given} does not exist`, {
      hint: "mount its disk if that is missing, or else create it",
    });
  }

  /** Returns where a checkpoint keeps a part. */
  capturedPathOf(id: string, part: Part): string {
    const { name, method } = part;
    if (method === "snapshot") return this.#local.disk.pool.pathOf(snapshotOf(id, part));
    return join(this.directoryOf(id), name.startsWith("/") ? `.path-${hashOf(name)}` : name);
  }

  /** Returns the file with the versions of a part that was copied live. */
  listingOf(id: string, { name }: Part): string {
    return join(this.directoryOf(id), `.listing-${hashOf(name)}`);
  }

  /** Returns the directory with the journals that an attempt has moved aside, or with those of one target. */
  journalsOf(id: string, target?: Target): string {
    return join(this.dataDirectory, JOURNALS, id, target ? hashOf(target.name) : "");
  }

  /** Returns the directory of a checkpoint. With an empty `id`, it is the one that has them all. */
  directoryOf(id: string): string {
    return join(this.dataDirectory, "checkpoints", id);
  }

  /** Tells whether hard links can stand for a copy. A single file is overwritten, which its link would see. */
  async canLink(part: Part, path: string): Promise<boolean> {
    if (part.excluded?.length) return false;
    const directory = await realpath(this.directoryOf(""));
    const [from, to] = await Promise.all([stat(path), stat(directory)]);
    return from.isDirectory() && from.dev === to.dev && (await isSameMount(path, directory));
  }
}

/** Returns the real paths that a part leaves out. `path` has its live files. */
export function excludedPaths({ excluded = [] }: Part, path: string): string[] {
  return excluded.map((inner) => join(path, inner));
}

function hashOf(name: string): string {
  return createHash("sha256").update(name).digest("hex").slice(0, 16);
}

/** Returns the snapshot that keeps a part. */
export function snapshotOf(id: string, { name }: Part): Snapshot {
  return { name, group: GROUP, id };
}

/** Tells whether a target replaces a part. Those of a project's copy have other names, and replace nothing. */
export function isReplaced(part: Part, targets: readonly Target[]): boolean {
  return targets.some(
    ({ name, source, inPlace }) => name === part.name && (!!inPlace || source.name === name),
  );
}
