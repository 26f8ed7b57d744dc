import { createHash } from "node:crypto";
import { mkdir, mkdtempDisposable, realpath, rename, stat } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, isAbsolute, join } from "node:path";
import { isWithin } from "@flotilla/internal";
import { makeDirectories } from "@flotilla/internal/node";
import { NodeError } from "../../../errors.js";
import {
  canCopyLive,
  diskUsage,
  FILE_ENTRY,
  ifMissing,
  LiveCopy,
  type LocalVolumes,
  type Snapshot,
  timeOfId,
} from "../../volumes/index.js";
import { below } from "../places.js";
import type { CheckpointRecord, Part, Target } from "../records.js";
import { type Copy, estimatePause } from "./capture/copy.js";
import type { Journal } from "./capture/journals.js";
import { copyFiles, copyRemaining, erase, resolvePath, syncAll, typeOf } from "./files.js";
import { InPlace, type Source } from "./in-place.js";
import { dropSpare } from "./kept-files.js";
import { EARLIER } from "./marks.js";
import { isSameMount, mountsWithin } from "./mounts.js";
import { moveJournalsAside } from "./replaced-journals.js";
import { NoRoom, Room } from "./room.js";

/** The facts of a record that is filled from a backup. */
type Restore = CheckpointRecord["restore"];
type Staged = CheckpointRecord["staged"];
/** The data that an attempt captures and stages on this machine. */
type Work = Pick<CheckpointRecord, "parts" | "staged" | "isDefault">;
/** Bytes, by the name of a part. */
type Sizes = Record<string, number>;

/** The state that the steps of one check share. */
interface SpaceCheck {
  /** Adds up the planned copies, and throws once one does not fit. */
  readonly room: Room;
  /** Measures a part's live files in bytes, at most once. */
  readonly sizeOf: (part: Part) => Promise<number>;
  /** Returns the bytes that a part's capture writes. */
  readonly costOf: (part: Part) => Promise<number>;
  /** The directory that gets new volume copies. */
  readonly volumes: string;
  /** The directory that gets captured files. */
  readonly checkpoints: string;
}

const GROUP = "checkpoint";
/** The directory with the SQLite journals that cannot stay beside their replaced database. */
const JOURNALS = "replaced-journals";
/** A snapshot needs only metadata. */
const SNAPSHOT_BYTES = 16 << 20;
/** A record's ID has the time of the leader, whose clock may be ahead of this machine's. */
const CLOCK_SKEW_MS = 3_600_000;
const ROLLBACK = "for the checkpoint and its rollback";
const OPT_OUT =
  "leave it out with x-flotilla: { checkpoint: false } on its volume or mount in a Compose file, or with --leave-out of flotilla compose";

/**
 * The data of attempts on this machine's disk. A part is a snapshot in the pool, or files in
 * `checkpoints/ID`. A target is a new volume copy, or files that wait near the ones they replace.
 *
 * A part that was copied live has a listing beside it, and the next checkpoint shares its unchanged files as
 * hard links. Nothing writes to a checkpoint's files, and a target always gets copies of them.
 *
 * A part's `id` names the volume copy with its live files, and a host path has none. Its `path` is set only
 * if those files are outside the directories that Flotilla manages.
 *
 * The parameter `id` is the ID of the attempt's record. No method pauses a unit: that is the caller's job.
 */
export class CheckpointDisk {
  readonly #local: LocalVolumes;
  readonly #dataDirectory: string;
  readonly #listReady: () => readonly string[];

  /** `listReady` returns the IDs of the committed checkpoints, newest first. Only their files are sure to be synced. */
  constructor(local: LocalVolumes, dataDirectory: string, listReady: () => readonly string[]) {
    this.#listReady = listReady;
    this.#local = local;
    this.#dataDirectory = dataDirectory;
  }

  /**
   * Throws unless the parts can be kept, and the targets staged as well. Without `staged`, the parts are
   * the checkpoint of an upgrade, and its rollback must fit too. Returns the sizes that it had to measure.
   */
  async check(work: Work, signal: AbortSignal): Promise<Sizes> {
    const { parts, staged, isDefault = false } = work;
    const sizes: Sizes = {};
    const sizeOf = async (part: Part): Promise<number> =>
      (sizes[part.name] ??= await this.#sizeOf(part, signal));
    const volumes = dirname(this.#local.disk.pool.directory);
    const checkpoints = this.#directoryOf("");
    await makeDirectories(volumes);
    await makeDirectories(checkpoints, 0o700);

    const checkWith = async (costOf: SpaceCheck["costOf"]): Promise<void> => {
      const room = new Room(signal, { sparesDisk: isDefault });
      const space = { room, sizeOf, costOf, volumes, checkpoints };
      await this.#checkCapture(parts, staged?.targets ?? [], space);
      if (staged === undefined) await this.#checkLaterRollback(parts, space);
      else await this.#checkTargets(staged, space);
    };

    // Finding the changes takes a sync and a process, so it is left to the case that needs it.
    await checkWith(sizeOf).catch((error: unknown) => {
      if (!(error instanceof NoRoom)) throw error;
      const targets = staged?.targets ?? [];
      return checkWith(
        async (part) => (await this.#measureChanges(part, targets, signal)) ?? sizeOf(part),
      );
    });
    return sizes;
  }

  /** Throws unless the parts can be captured. Snapshots and hard links need no room for the files. */
  async #checkCapture(
    parts: readonly Part[],
    targets: readonly Target[],
    { room, costOf, checkpoints }: SpaceCheck,
  ): Promise<void> {
    for (const part of parts) {
      const { path } = await this.#liveFilesOf(part);
      await this.#checkPlace(part, path);
      if (part.method !== "copy") continue;
      const isLinked = isReplaced(part, targets) && (await this.#canLink(part, path));
      if (!isLinked) await room.add(path, checkpoints, await costOf(part));
    }
  }

  /** Throws unless a rollback to these parts would fit too, at their present sizes. */
  async #checkLaterRollback(
    parts: readonly Part[],
    { room, sizeOf, volumes, checkpoints }: SpaceCheck,
  ): Promise<void> {
    for (const part of parts.filter(({ method }) => method === "copy")) {
      const { path } = await this.#liveFilesOf(part);
      const bytes = await sizeOf(part);

      // The rollback first captures the data that it replaces.
      if (!(await this.#canLink(part, path))) await room.add(path, checkpoints, bytes, ROLLBACK);

      // It then stages the checkpoint's data, as a new volume copy or at the path.
      const destination = part.path === undefined ? volumes : path;
      await room.add(path, destination, bytes, ROLLBACK);
    }
  }

  /** Throws unless each target's source exists, and a copy of it fits. */
  async #checkTargets(
    staged: NonNullable<Staged>,
    { room, sizeOf, volumes, checkpoints }: SpaceCheck,
  ): Promise<void> {
    // A target with `link` only points to a path, whose files belong to another target.
    for (const { source, inPlace } of staged.targets.filter(({ link }) => link === undefined)) {
      // A part that is yet to be taken has no size.
      const isTaken = source.sizeBytes !== undefined;
      const path = isTaken ? this.#capturedPathOf(staged.from, source) : checkpoints;
      if (!(await stat(path).catch(ifMissing(undefined)))) {
        throw new NodeError(
          "not-found",
          `the checkpoint of ${source.name} is missing from ${path}`,
        );
      }

      // A new volume copy shares the blocks of its snapshot.
      if (source.method === "snapshot" && !inPlace) continue;
      const to = inPlace ? (await this.#liveFilesOf(inPlace)).path : volumes;
      await room.add(path, to, source.sizeBytes ?? (await sizeOf(source)));
    }
  }

  /** Like {@link CheckpointDisk.check}, but returns the size of every part. */
  async measure(work: Work, signal: AbortSignal): Promise<Sizes> {
    const sizes = await this.check(work, signal);
    for (const part of work.parts) sizes[part.name] ??= await this.#sizeOf(part, signal);
    return sizes;
  }

  /** Writes out the pool's dirty data. A snapshot would do that first, while its writers are frozen. */
  async flush(parts: readonly Part[]): Promise<void> {
    const { pool } = this.#local.disk;
    const chosen = parts.filter(({ method }) => method === "snapshot");
    for (const { name } of chosen) await pool.directoryOf(name, GROUP);
    if (chosen.length > 0) await pool.btrfs("filesystem", "sync", pool.directory);
  }

  /** Captures a part as a read-only snapshot, and syncs it. */
  async snapshot(id: string, part: Part): Promise<void> {
    const { pool } = this.#local.disk;
    const live = pool.subvolumeOf({ name: part.name, id: part.id ?? "" });
    await pool.btrfs("subvolume", "snapshot", "-r", live, this.#capturedPathOf(id, part));
  }

  /** Estimates how long the writers of these parts pause, in milliseconds. */
  async estimatePause(parts: readonly Part[], signal: AbortSignal): Promise<number> {
    const copied = parts.filter(({ method }) => method === "copy");
    const estimates = await Promise.all(
      copied.map(async (part) => estimatePause((await this.#liveFilesOf(part)).path, signal)),
    );
    return estimates.reduce((sum, ms) => sum + ms, 0);
  }

  /** Begins to capture a part while its writers run. Returns undefined if it needs {@link CheckpointDisk.copy}. */
  async openCopy(
    id: string,
    part: Part,
    signal: AbortSignal,
    targets: readonly Target[] = [],
  ): Promise<Copy | undefined> {
    const { path } = await this.#liveFilesOf(part);
    if (isReplaced(part, targets) || !(await canCopyLive(path))) return undefined;
    const excluded = excludedPaths(part, path);
    const target = this.#capturedPathOf(id, part);
    await makeDirectories(target);
    const reuse = { earlier: await this.#findEarlier(part), listing: this.#listingOf(id, part) };
    return new LiveCopy(path, target, excluded, signal, reuse);
  }

  /** Returns the bytes that {@link CheckpointDisk.openCopy} would write, unless it would share no file. */
  async #measureChanges(
    part: Part,
    targets: readonly Target[],
    signal: AbortSignal,
  ): Promise<number | undefined> {
    const { path } = await this.#liveFilesOf(part);
    const earlier = await this.#findEarlier(part);
    if (!earlier || isReplaced(part, targets) || !(await canCopyLive(path))) return undefined;

    await using unused = await mkdtempDisposable(join(tmpdir(), "flotilla-measure-"));
    const excluded = excludedPaths(part, path);
    await using copy = new LiveCopy(path, unused.path, excluded, signal, { earlier });
    return (await copy.measure()).bytes;
  }

  /** Finds the newest copy of a part that a new checkpoint can share files with. */
  async #findEarlier(part: Part): Promise<{ tree: string; listing: string } | undefined> {
    for (const id of this.#listReady()) {
      const listing = this.#listingOf(id, part);
      if ((await typeOf(listing)) === "missing") continue;
      return { tree: this.#capturedPathOf(id, part), listing };
    }
    return undefined;
  }

  /**
   * Captures a part as files, and does not sync them. Its writers must be paused.
   *
   * If one of `targets` replaces the part, the files are not duplicated: they get a second name in the
   * checkpoint, and lose their first when the target is installed. That is a rename in two steps, of which
   * the first can be dropped. No writer may start until the attempt is committed or discarded. Files that
   * another program renames meanwhile may be missed, because the installation keeps what the part lacks.
   */
  async copy(
    id: string,
    part: Part,
    signal: AbortSignal,
    targets: readonly Target[] = [],
  ): Promise<void> {
    const { path, isFile } = await this.#liveFilesOf(part);
    const directory = this.#capturedPathOf(id, part);
    const to = isFile ? join(directory, FILE_ENTRY) : directory;
    await makeDirectories(directory);

    // `cp` cannot leave paths out. A live copy is exact on any file system if all of it is made in the pause.
    const excluded = excludedPaths(part, path);
    if (excluded.length > 0 && !isFile && process.getuid?.() === 0) {
      await using copy = new LiveCopy(path, directory, excluded, signal);
      await copy.copyLast();
      await copy.finish();
      return;
    }

    if (!isReplaced(part, targets)) return copyFiles(path, to, signal);

    if (await this.#canLink(part, path)) {
      try {
        return await copyRemaining(path, to, ["--link"], signal);
      } catch {
        // Some file systems have no hard links.
        await erase(directory, signal);
        await mkdir(directory);
      }
    }
    await copyRemaining(path, to, [], signal);
  }

  /** Syncs the parts that {@link CheckpointDisk.copy} has captured. */
  sync(signal: AbortSignal): Promise<void> {
    return syncAll(this.#directoryOf(""), signal);
  }

  /** Deletes the parts of a checkpoint permanently. Parts that are missing are no error. */
  async delete(id: string, parts: readonly Part[], signal: AbortSignal): Promise<void> {
    const { pool } = this.#local.disk;
    for (const part of parts.filter(({ method }) => method === "snapshot")) {
      if (pool.exists) await pool.open();
      await pool.delete(snapshotOf(id, part));
    }
    await erase(this.#directoryOf(id), signal);
    // The record goes next, and nothing would delete what a power loss brought back.
    if (pool.isOpen) await pool.btrfs("filesystem", "sync", pool.directory);
    await syncAll(this.#dataDirectory, signal);
  }

  /** Prepares a target from the checkpoint `from`, and syncs it. */
  async stage(id: string, from: string, target: Target, signal: AbortSignal): Promise<void> {
    const { disk } = this.#local;
    const { source, name, inPlace, link, subpath } = target;
    if (link !== undefined) return disk.link({ name, id }, link);
    const path = this.#capturedPathOf(from, source);
    if (inPlace) {
      const { isFile } = await this.#liveFilesOf(inPlace);
      const fill: Source["fill"] = (directory) => copyFiles(path, directory, signal);
      const replacement = await this.#openReplacement(id, inPlace, undefined, signal, target);
      return replacement.stage({ isFile, fill });
    }

    // The target is a new volume copy.
    if (source.method === "snapshot") return disk.clone(path, { name, id });
    await disk.create({ name, id }, async (directory) => {
      if (isWithin(directory, disk.pool.directory)) await disk.pool.reserve(source.sizeBytes ?? 0);
      if (subpath === undefined) await copyFiles(path, directory, signal);
      else await copySubpath(path, subpath, directory, signal);
      await syncAll(directory, signal);
    });
  }

  /** Prepares a target of a restore. `source` must sync the files that it writes. */
  async stageFrom(
    id: string,
    target: Target,
    source: Source,
    restore: Restore,
    signal: AbortSignal,
  ): Promise<void> {
    const { name, inPlace } = target;
    if (inPlace === undefined) return this.#local.disk.create({ name, id }, source.fill);

    const replacement = await this.#openReplacement(id, inPlace, restore, signal, target);
    await replacement.stage(source);
  }

  /** Moves the journals of a committed target's databases out of their containers, before it is installed. */
  async keepJournals(
    id: string,
    target: Target,
    journals: readonly Journal[],
    signal: AbortSignal,
    restore?: Restore,
  ): Promise<void> {
    const { inPlace } = target;
    const replacement =
      inPlace && (await this.#openReplacement(id, inPlace, restore, signal, target));
    // The file that a rollback replaces stays only in the checkpoint, so nothing can be kept beside it.
    const file = restore && (await replacement?.keepFile());
    const places = { file, directory: this.#journalsOf(id, target) };
    await moveJournalsAside(journals, places, signal);
  }

  /** Returns the directory with those journals of a target that could not stay beside their database, if any. */
  async findKeptJournals(id: string, target: Target): Promise<string | undefined> {
    const directory = this.#journalsOf(id, target);
    return (await typeOf(directory)) === "missing" ? undefined : directory;
  }

  /** Deletes the journals that an attempt has moved aside. */
  deleteJournals(id: string, signal: AbortSignal): Promise<void> {
    return erase(join(this.#dataDirectory, JOURNALS, id), signal);
  }

  /**
   * Makes a committed target usable: it reports the new volume copy, or puts the files in place. No unit
   * may use the target meanwhile. It can be repeated. Returns the paths that keep replaced files, apart
   * from those that `captured` has: the part of this attempt's checkpoint with the replaced data.
   */
  async install(
    id: string,
    target: Target,
    signal: AbortSignal,
    restore?: Restore,
    captured?: Part,
  ): Promise<string[]> {
    const { name, owner, inPlace } = target;
    if (inPlace === undefined) {
      if (await this.#local.disk.has({ name, id })) await this.#local.announce({ name, id }, owner);
      return [];
    }
    if (inPlace.id !== undefined) {
      const record = this.#local.recordOf({ name, id: inPlace.id });
      // The volume was removed since.
      if (record === undefined || record.discard) return [];
    }

    const replacement = await this.#openReplacement(id, inPlace, restore, signal, target);
    const kept = await replacement.install();
    return captured ? replacement.dropSpare(this.#capturedPathOf(id, captured)) : kept;
  }

  /**
   * Moves aside the volume copy that a new one has replaced, because a program of the host may have written
   * to it since `captured` was taken. Deletes the files that this part has too, and returns the path of any
   * others. It can be repeated.
   */
  async keepReplacedCopy(id: string, captured: Part, signal: AbortSignal): Promise<string[]> {
    if (captured.id === undefined) return [];
    const { disk } = this.#local;
    const copy = { name: captured.name, id: captured.id };
    const isInPool = await disk.isInPool(copy);
    if (isInPool) await disk.pool.open();
    const path = isInPool ? disk.pool.subvolumeOf(copy) : disk.pathOf(copy);

    const kept = path + EARLIER + id;
    if ((await typeOf(kept)) === "missing" && (await typeOf(path)) === "directory") {
      await rename(path, kept);
      await syncAll(kept, signal);
    }
    const snapshotAfterMs = captured.method === "snapshot" ? timeOfId(id) - CLOCK_SKEW_MS : 0;
    await dropSpare(kept, this.#capturedPathOf(id, captured), signal, snapshotAfterMs);
    return (await typeOf(kept)) === "missing" ? [] : [kept];
  }

  /** Deletes a target that was not committed, however far it was staged. It can be repeated. */
  async drop(id: string, target: Target, signal: AbortSignal, restore?: Restore): Promise<void> {
    const { name, inPlace } = target;
    if (inPlace === undefined) return this.#local.abandon({ name, id });

    const replacement = await this.#openReplacement(id, inPlace, restore, signal, target);
    await replacement.drop();
  }

  /** Opens the replacement of a place. */
  async #openReplacement(
    id: string,
    place: Part,
    restore: Restore,
    signal: AbortSignal,
    { spared: inner = [], only }: Target,
  ): Promise<InPlace> {
    const { disk } = this.#local;
    const copy = place.id === undefined ? undefined : { name: place.name, id: place.id };
    if (copy && (await disk.isInPool(copy))) await disk.pool.open();
    const path = await resolvePath(copy ? disk.pathOf(copy) : place.name);

    // Find the paths that stay as they are. The daemon's own directory is always one of them.
    const absolute = [this.#dataDirectory, ...inner, ...(restore?.spared ?? [])].filter(isAbsolute);
    const spared = [
      ...(await Promise.all(absolute.map(resolvePath))),
      ...inner.filter((subpath) => !isAbsolute(subpath)).map((subpath) => below(path, subpath)),
    ];
    const options = { path, spared, only: only?.map((subpath) => below(path, subpath)) };
    return new InPlace(options, id, signal);
  }

  /** Tells whether hard links can stand for a copy. A single file is overwritten, which its link would see. */
  async #canLink(part: Part, path: string): Promise<boolean> {
    if (part.excluded?.length) return false;
    const directory = await realpath(this.#directoryOf(""));
    const [from, to] = await Promise.all([stat(path), stat(directory)]);
    return from.isDirectory() && from.dev === to.dev && (await isSameMount(path, directory));
  }

  async #sizeOf(part: Part, signal: AbortSignal): Promise<number> {
    const { path } = await this.#liveFilesOf(part);
    return diskUsage(path, signal, excludedPaths(part, path));
  }

  /** Throws if a part could not be captured whole, or could not be rolled back. */
  async #checkPlace(part: Part, path: string): Promise<void> {
    const { name, id = "", method, path: own } = part;
    const { pool } = this.#local.disk;
    let reason: string | undefined;
    if (method === "snapshot") {
      await pool.reserve(SNAPSHOT_BYTES);
      [reason] = await pool.unshippable({ name, id });
    } else if (own !== undefined) {
      const data = await realpath(this.#dataDirectory);
      const isFile = !(await stat(path)).isDirectory();
      const excluded = excludedPaths(part, path);
      const isKept = (point: string): boolean => !excluded.some((inner) => isWithin(point, inner));
      const mounts = (await mountsWithin(path)).filter(isKept);
      const mount = mounts.find((point) => isFile || point !== path);
      if (mount !== undefined) reason = `${mount} is a mount point`;
      if (isWithin(data, path)) reason = "it contains flotillad's data directory";
    }
    if (reason !== undefined)
      throw new NodeError("failed", `${name}: ${reason}`, { hint: OPT_OUT });
  }

  /** Finds the live files of a part. Throws if they are missing. */
  async #liveFilesOf({ name, id }: Part): Promise<{ path: string; isFile: boolean }> {
    const given = id === undefined ? name : await this.#local.expect({ name, id });
    const path = await realpath(given).catch(ifMissing(undefined));
    if (path !== undefined) return { path, isFile: !(await stat(path)).isDirectory() };
    throw new NodeError("not-found", `${given} does not exist`, {
      hint: "mount its disk if that is missing, or else create it",
    });
  }

  /** Returns where a checkpoint keeps a part. */
  #capturedPathOf(id: string, part: Part): string {
    const { name, method } = part;
    if (method === "snapshot") return this.#local.disk.pool.pathOf(snapshotOf(id, part));
    return join(this.#directoryOf(id), name.startsWith("/") ? `.path-${hashOf(name)}` : name);
  }

  #listingOf(id: string, { name }: Part): string {
    return join(this.#directoryOf(id), `.listing-${hashOf(name)}`);
  }

  #journalsOf(id: string, { name }: Target): string {
    return join(this.#dataDirectory, JOURNALS, id, hashOf(name));
  }

  #directoryOf(id: string): string {
    return join(this.#dataDirectory, "checkpoints", id);
  }
}

/** Fills a volume's directory with one path of a part. The volume stays empty if the part lacks that. */
async function copySubpath(
  part: string,
  subpath: string,
  directory: string,
  signal: AbortSignal,
): Promise<void> {
  const path = await resolvePath(join(part, subpath));
  // Containers have written these files, so a link may lead anywhere on the machine.
  if (!isWithin(path, await realpath(part))) {
    throw new NodeError("failed", `${subpath} is a link that leaves the checkpoint`, {
      hint: "copy the current data instead, without --checkpoint-of",
    });
  }
  const type = await typeOf(path);
  if (type === "missing") return;
  await copyFiles(path, type === "file" ? join(directory, FILE_ENTRY) : directory, signal);
}

/** Returns the real paths that a part leaves out. `path` has its live files. */
function excludedPaths({ excluded = [] }: Part, path: string): string[] {
  return excluded.map((inner) => join(path, inner));
}

function hashOf(name: string): string {
  return createHash("sha256").update(name).digest("hex").slice(0, 16);
}

function snapshotOf(id: string, { name }: Part): Snapshot {
  return { name, group: GROUP, id };
}

/** Tells whether a target replaces a part. Those of a project's copy have other names, and replace nothing. */
function isReplaced(part: Part, targets: readonly Target[]): boolean {
  return targets.some(
    ({ name, source, inPlace }) => name === part.name && (!!inPlace || source.name === name),
  );
}
