import { realpath, stat } from "node:fs/promises";
import { dirname } from "node:path";
import { isWithin } from "@flotilla/internal";
import { makeDirectories } from "@flotilla/internal/node";
import { NodeError } from "../../../../errors.js";
import { canCopyLive, diskUsage, ifMissing, type LocalVolumes } from "../../../volumes/index.js";
import type { CheckpointRecord, Part, Target } from "../../records.js";
import { mountsWithin } from "../mounts.js";
import { NoRoom, Room } from "../room.js";
import { type DiskLayout, excludedPaths, isReplaced } from "./layout.js";
import type { DiskParts } from "./parts.js";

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

/** A snapshot needs only metadata. */
const SNAPSHOT_BYTES = 16 << 20;
/** The limit for data that a default checkpoint copies wholly in its pause. A gigabit link needs 10 s for it. */
const PAUSED_BYTES_MAX = 2 ** 30;
const ROLLBACK = "for the checkpoint and its rollback";
const OPT_OUT =
  "leave it out with x-flotilla: { checkpoint: false } on its volume or mount in a Compose file, or with --leave-out of flotilla compose";

/** Checks that an attempt's data can be captured and staged on this machine, before any of it is. */
export class DiskSpace {
  readonly #local: LocalVolumes;
  readonly #layout: DiskLayout;
  readonly #parts: DiskParts;

  constructor(local: LocalVolumes, layout: DiskLayout, parts: DiskParts) {
    this.#local = local;
    this.#layout = layout;
    this.#parts = parts;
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
    const checkpoints = this.#layout.directoryOf("");
    await makeDirectories(volumes);
    await makeDirectories(checkpoints, 0o700);

    if (isDefault) await this.#checkPause(parts, sizeOf);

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
        async (part) => (await this.#parts.measureChanges(part, targets, signal)) ?? sizeOf(part),
      );
    });
    return sizes;
  }

  /** Throws if the writers would pause for the whole copy of much data, such as that of an SMB share. */
  async #checkPause(parts: readonly Part[], sizeOf: SpaceCheck["sizeOf"]): Promise<void> {
    let bytes = 0;
    for (const part of parts.filter(({ method }) => method === "copy")) {
      const { path } = await this.#layout.liveFilesOf(part);
      if (!(await canCopyLive(path))) bytes += await sizeOf(part);
    }
    if (bytes < PAUSED_BYTES_MAX) return;
    const size = `${Math.round(bytes / 2 ** 30)} GiB`;
    throw new NodeError("failed", `its writers would pause until all ${size} are copied`);
  }

  /** Throws unless the parts can be captured. Snapshots and hard links need no room for the files. */
  async #checkCapture(
    parts: readonly Part[],
    targets: readonly Target[],
    { room, costOf, checkpoints }: SpaceCheck,
  ): Promise<void> {
    for (const part of parts) {
      const { path } = await this.#layout.liveFilesOf(part);
      await this.#checkPlace(part, path);
      if (part.method !== "copy") continue;
      const isLinked = isReplaced(part, targets) && (await this.#layout.canLink(part, path));
      if (!isLinked) await room.add(path, checkpoints, await costOf(part));
    }
  }

  /** Throws unless a rollback to these parts would fit too, at their present sizes. */
  async #checkLaterRollback(
    parts: readonly Part[],
    { room, sizeOf, volumes, checkpoints }: SpaceCheck,
  ): Promise<void> {
    for (const part of parts.filter(({ method }) => method === "copy")) {
      const { path } = await this.#layout.liveFilesOf(part);
      const bytes = await sizeOf(part);

      // The rollback first captures the data that it replaces.
      if (!(await this.#layout.canLink(part, path)))
        await room.add(path, checkpoints, bytes, ROLLBACK);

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
      const path = isTaken ? this.#layout.capturedPathOf(staged.from, source) : checkpoints;
      if (!(await stat(path).catch(ifMissing(undefined)))) {
        throw new NodeError(
          "not-found",
          `the checkpoint of ${source.name} is missing from ${path}`,
        );
      }

      // A new volume copy shares the blocks of its snapshot.
      if (source.method === "snapshot" && !inPlace) continue;
      const to = inPlace ? (await this.#layout.liveFilesOf(inPlace)).path : volumes;
      await room.add(path, to, source.sizeBytes ?? (await sizeOf(source)));
    }
  }

  /** Like {@link DiskSpace.check}, but returns the size of every part. */
  async measure(work: Work, signal: AbortSignal): Promise<Sizes> {
    const sizes = await this.check(work, signal);
    for (const part of work.parts) sizes[part.name] ??= await this.#sizeOf(part, signal);
    return sizes;
  }

  async #sizeOf(part: Part, signal: AbortSignal): Promise<number> {
    const { path } = await this.#layout.liveFilesOf(part);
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
      const data = await realpath(this.#layout.dataDirectory);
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
}
