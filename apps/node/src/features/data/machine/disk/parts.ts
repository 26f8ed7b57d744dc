import { mkdir, mkdtempDisposable } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { makeDirectories } from "@flotilla/internal/node";
import { canCopyLive, FILE_ENTRY, LiveCopy, type LocalVolumes } from "../../../volumes/index.js";
import type { Part, Target } from "../../records.js";
import { type Copy, estimatePause } from "../capture/copy.js";
import { copyFiles, copyRemaining, erase, syncAll, typeOf } from "../files.js";
import { type DiskLayout, excludedPaths, GROUP, isReplaced, snapshotOf } from "./layout.js";

/**
 * Captures and deletes the parts of checkpoints. A part is a snapshot in the pool, or files in `checkpoints/ID`.
 *
 * A part that was copied live has a listing beside it, and the next checkpoint shares its unchanged files as
 * hard links. Nothing writes to a checkpoint's files, and a target always gets copies of them.
 */
export class DiskParts {
  readonly #local: LocalVolumes;
  readonly #layout: DiskLayout;
  readonly #listReady: () => readonly string[];

  /** `listReady` returns the IDs of the committed checkpoints, newest first. Only their files are sure to be synced. */
  constructor(local: LocalVolumes, layout: DiskLayout, listReady: () => readonly string[]) {
    this.#local = local;
    this.#layout = layout;
    this.#listReady = listReady;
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
    await pool.btrfs("subvolume", "snapshot", "-r", live, this.#layout.capturedPathOf(id, part));
  }

  /** Estimates how long the writers of these parts pause, in milliseconds. */
  async estimatePause(parts: readonly Part[], signal: AbortSignal): Promise<number> {
    const copied = parts.filter(({ method }) => method === "copy");
    const estimates = await Promise.all(
      copied.map(async (part) =>
        estimatePause((await this.#layout.liveFilesOf(part)).path, signal),
      ),
    );
    return estimates.reduce((sum, ms) => sum + ms, 0);
  }

  /** Begins to capture a part while its writers run. Returns undefined if it needs {@link DiskParts.copy}. */
  async openCopy(
    id: string,
    part: Part,
    signal: AbortSignal,
    targets: readonly Target[] = [],
  ): Promise<Copy | undefined> {
    const { path } = await this.#layout.liveFilesOf(part);
    if (isReplaced(part, targets) || !(await canCopyLive(path))) return undefined;
    const excluded = excludedPaths(part, path);
    const target = this.#layout.capturedPathOf(id, part);
    await makeDirectories(target);
    const reuse = {
      earlier: await this.#findEarlier(part),
      listing: this.#layout.listingOf(id, part),
    };
    return new LiveCopy(path, target, excluded, signal, reuse);
  }

  /** Returns the bytes that {@link DiskParts.openCopy} would write, unless it would share no file. */
  async measureChanges(
    part: Part,
    targets: readonly Target[],
    signal: AbortSignal,
  ): Promise<number | undefined> {
    const { path } = await this.#layout.liveFilesOf(part);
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
      const listing = this.#layout.listingOf(id, part);
      if ((await typeOf(listing)) === "missing") continue;
      return { tree: this.#layout.capturedPathOf(id, part), listing };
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
    const { path, isFile } = await this.#layout.liveFilesOf(part);
    const directory = this.#layout.capturedPathOf(id, part);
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

    if (await this.#layout.canLink(part, path)) {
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

  /** Syncs the parts that {@link DiskParts.copy} has captured. */
  sync(signal: AbortSignal): Promise<void> {
    return syncAll(this.#layout.directoryOf(""), signal);
  }

  /** Deletes the parts of a checkpoint permanently. Parts that are missing are no error. */
  async delete(id: string, parts: readonly Part[], signal: AbortSignal): Promise<void> {
    const { pool } = this.#local.disk;
    for (const part of parts.filter(({ method }) => method === "snapshot")) {
      if (pool.exists) await pool.open();
      await pool.delete(snapshotOf(id, part));
    }
    await erase(this.#layout.directoryOf(id), signal);
    // The record goes next, and nothing would delete what a power loss brought back.
    if (pool.isOpen) await pool.btrfs("filesystem", "sync", pool.directory);
    await syncAll(this.#layout.dataDirectory, signal);
  }
}
