import { realpath, rename } from "node:fs/promises";
import { isAbsolute, join } from "node:path";
import { isWithin } from "@flotilla/internal";
import { NodeError } from "../../../../errors.js";
import { FILE_ENTRY, type LocalVolumes, timeOfId } from "../../../volumes/index.js";
import { below } from "../../places.js";
import type { CheckpointRecord, Part, Target } from "../../records.js";
import type { Journal } from "../capture/journals.js";
import { copyFiles, erase, resolvePath, syncAll, typeOf } from "../files.js";
import { InPlace, type Source } from "../in-place.js";
import { dropSpare } from "../kept-files.js";
import { EARLIER } from "../marks.js";
import { moveJournalsAside } from "../replaced-journals.js";
import type { DiskLayout } from "./layout.js";

/** The facts of a record that is filled from a backup. */
type Restore = CheckpointRecord["restore"];

/** A record's ID has the time of the leader, whose clock may be ahead of this machine's. */
const CLOCK_SKEW_MS = 3_600_000;

/**
 * Stages, installs and drops targets, and keeps the files that they replace. A target is a new volume copy, or
 * files that wait near the ones they replace.
 */
export class DiskTargets {
  readonly #local: LocalVolumes;
  readonly #layout: DiskLayout;

  constructor(local: LocalVolumes, layout: DiskLayout) {
    this.#local = local;
    this.#layout = layout;
  }

  /** Prepares a target from the checkpoint `from`, and syncs it. */
  async stage(id: string, from: string, target: Target, signal: AbortSignal): Promise<void> {
    const { disk } = this.#local;
    const { source, name, inPlace, link, subpath } = target;
    if (link !== undefined) return disk.link({ name, id }, link);
    const path = this.#layout.capturedPathOf(from, source);
    if (inPlace) {
      const { isFile } = await this.#layout.liveFilesOf(inPlace);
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
    const places = { file, directory: this.#layout.journalsOf(id, target) };
    await moveJournalsAside(journals, places, signal);
  }

  /** Returns the directory with those journals of a target that could not stay beside their database, if any. */
  async findKeptJournals(id: string, target: Target): Promise<string | undefined> {
    const directory = this.#layout.journalsOf(id, target);
    return (await typeOf(directory)) === "missing" ? undefined : directory;
  }

  /** Deletes the journals that an attempt has moved aside. */
  deleteJournals(id: string, signal: AbortSignal): Promise<void> {
    return erase(this.#layout.journalsOf(id), signal);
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
    return captured ? replacement.dropSpare(this.#layout.capturedPathOf(id, captured)) : kept;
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
    await dropSpare(kept, this.#layout.capturedPathOf(id, captured), signal, snapshotAfterMs);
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
    const absolute = [this.#layout.dataDirectory, ...inner, ...(restore?.spared ?? [])].filter(
      isAbsolute,
    );
    const spared = [
      ...(await Promise.all(absolute.map(resolvePath))),
      ...inner.filter((subpath) => !isAbsolute(subpath)).map((subpath) => below(path, subpath)),
    ];
    const options = { path, spared, only: only?.map((subpath) => below(path, subpath)) };
    return new InPlace(options, id, signal);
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
