import { createHash } from "node:crypto";
import { mkdir, realpath, stat } from "node:fs/promises";
import { dirname, join } from "node:path";
import { NodeError } from "../../../errors.js";
import {
  diskUsage,
  FILE_ENTRY,
  freeBytes,
  ifMissing,
  type LocalVolumes,
  RESERVE_BYTES,
  runProgram,
  type Snapshot,
} from "../../volumes/index.js";
import { isWithin } from "../places.js";
import type { Part, Target } from "../records.js";
import { copyFiles, erase, InPlace, syncAll } from "./in-place.js";
import { mountsWithin } from "./mounts.js";

const GROUP = "checkpoint";
/** A snapshot needs only metadata. */
const SNAPSHOT_BYTES = 16 << 20;
const OPT_OUT = "leave it out with x-flotilla: { checkpoint: false } on its volume or mount";

/** The parts of checkpoints on this machine: snapshots in the pool, and copies in `checkpoints/ID`. */
export class CheckpointDisk {
  readonly #local: LocalVolumes;
  readonly #dataDirectory: string;

  constructor(local: LocalVolumes, dataDirectory: string) {
    this.#local = local;
    this.#dataDirectory = dataDirectory;
  }

  /** Returns the parts' sizes. Throws unless they can be kept, and the targets staged as well. */
  async measure(
    parts: readonly Part[],
    staged: { readonly from: string; readonly targets: readonly Target[] },
    signal: AbortSignal,
  ): Promise<Record<string, number>> {
    const room = new Room(signal);
    const sizes: Record<string, number> = {};
    const volumes = dirname(this.#local.disk.pool.directory);
    await mkdir(volumes, { recursive: true });
    await mkdir(this.#directoryOf(""), { recursive: true, mode: 0o700 });
    for (const part of parts) {
      const { path } = await this.#placeOf(part);
      await this.#check(part, path);
      sizes[part.name] = await diskUsage(path, signal);
      if (part.method === "copy") await room.add(path, this.#directoryOf(""), sizes[part.name]);
    }
    for (const { source, inPlace } of staged.targets) {
      // A part that is yet to be taken has no size.
      const isTaken = source.sizeBytes !== undefined;
      const path = isTaken ? this.#pathOf(staged.from, source) : this.#directoryOf("");
      if (!(await stat(path).catch(ifMissing(undefined)))) {
        throw new NodeError(
          "not-found",
          `the checkpoint of ${source.name} is missing from ${path}`,
        );
      }
      if (source.method === "snapshot" && !inPlace) continue;
      const to = inPlace ? (await this.#placeOf(inPlace)).path : volumes;
      await room.add(path, to, source.sizeBytes ?? sizes[source.name]);
    }
    return sizes;
  }

  /** A snapshot first writes out the dirty data, and frozen writers would wait for that. */
  async flush(parts: readonly Part[]): Promise<void> {
    const { pool } = this.#local.disk;
    const chosen = parts.filter(({ method }) => method === "snapshot");
    for (const { name } of chosen) await pool.directoryOf(name, GROUP);
    if (chosen.length > 0) await pool.btrfs("filesystem", "sync", pool.directory);
  }

  /** The snapshot is synced. */
  async snapshot(id: string, part: Part): Promise<void> {
    const { pool } = this.#local.disk;
    const live = pool.subvolumeOf({ name: part.name, id: part.id ?? "" });
    await pool.btrfs("subvolume", "snapshot", "-r", live, this.#pathOf(id, part));
  }

  /** The copy is not synced. */
  async copy(id: string, part: Part, signal: AbortSignal): Promise<void> {
    const { path, isFile } = await this.#placeOf(part);
    const to = this.#pathOf(id, part);
    await mkdir(to, { recursive: true });
    await copyFiles(path, isFile ? join(to, FILE_ENTRY) : to, signal);
  }

  sync(signal: AbortSignal): Promise<void> {
    return syncAll(this.#directoryOf(""), signal);
  }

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
    const { source, name, inPlace } = target;
    const path = this.#pathOf(from, source);
    if (inPlace) return new InPlace(await this.#placeOf(inPlace), id, signal).stage(path);
    if (source.method === "snapshot") return disk.clone(path, { name, id });
    await disk.create({ name, id }, async (directory) => {
      if (isWithin(directory, disk.pool.directory)) await disk.pool.reserve(source.sizeBytes ?? 0);
      await copyFiles(path, directory, signal);
      await syncAll(directory, signal);
    });
  }

  async install(id: string, { name, owner, inPlace }: Target, signal: AbortSignal): Promise<void> {
    // The volume may have been removed since.
    const copy = { name, id: inPlace?.id ?? id };
    if (
      inPlace?.id !== undefined &&
      (this.#local.recordOf(copy)?.discard ?? !this.#local.recordOf(copy))
    )
      return;
    if (inPlace) return new InPlace(await this.#placeOf(inPlace), id, signal).install();
    if (await this.#local.disk.has(copy)) await this.#local.announce({ name, id }, owner);
  }

  async drop(id: string, { name, inPlace }: Target, signal: AbortSignal): Promise<void> {
    if (inPlace === undefined) return this.#local.abandon({ name, id });
    const place = await this.#placeOf(inPlace).catch((error: unknown) => {
      if (!NodeError.is(error) || error.code !== "not-found") throw error;
    });
    if (place) await new InPlace(place, id, signal).drop();
  }

  async #check({ name, id = "", method, path: own }: Part, path: string): Promise<void> {
    const { pool } = this.#local.disk;
    let reason: string | undefined;
    if (method === "snapshot") {
      await pool.reserve(SNAPSHOT_BYTES);
      [reason] = await pool.unshippable({ name, id });
    } else if (own !== undefined) {
      const data = await realpath(this.#dataDirectory);
      const isFile = !(await stat(path)).isDirectory();
      const mount = (await mountsWithin(path)).find((one) => isFile || one !== path);
      if (mount !== undefined) reason = `${mount} is a mount point`;
      if (isWithin(data, path)) reason = "it contains flotillad's data directory";
    }
    if (reason !== undefined)
      throw new NodeError("failed", `${name}: ${reason}`, { hint: OPT_OUT });
  }

  async #placeOf({ name, id }: Part): Promise<{ path: string; isFile: boolean }> {
    const given = id === undefined ? name : await this.#local.expect({ name, id });
    const path = await realpath(given).catch(ifMissing(undefined));
    if (path !== undefined) return { path, isFile: !(await stat(path)).isDirectory() };
    throw new NodeError("not-found", `${given} does not exist`, { hint: "create it first" });
  }

  #pathOf(id: string, part: Part): string {
    const { name, method } = part;
    if (method === "snapshot") return this.#local.disk.pool.pathOf(snapshotOf(id, part));
    const hash = createHash("sha256").update(name).digest("hex").slice(0, 16);
    return join(this.#directoryOf(id), name.startsWith("/") ? `.path-${hash}` : name);
  }

  #directoryOf(id: string): string {
    return join(this.#dataDirectory, "checkpoints", id);
  }
}

function snapshotOf(id: string, { name }: Part): Snapshot {
  return { name, group: GROUP, id };
}

/** Adds up the space that copies need on each file system. */
class Room {
  readonly #needed = new Map<number, number>();
  readonly #signal: AbortSignal;

  constructor(signal: AbortSignal) {
    this.#signal = signal;
  }

  /** Throws if the file system of `to` is too full for this copy and the earlier ones. */
  async add(from: string, to: string, bytes = 0): Promise<void> {
    const { dev } = await stat(to);
    const needed = (this.#needed.get(dev) ?? RESERVE_BYTES) + bytes;
    const free = await freeBytes(to);
    if (needed <= free) return void this.#needed.set(dev, needed);
    if (free >= RESERVE_BYTES && (await this.#hasReflinks(from, to))) return;
    const mib = (count: number): string => `${Math.ceil(count / 2 ** 20)} MiB`;
    throw new NodeError("failed", `it needs ${mib(needed)} at ${to}, but ${mib(free)} are free`, {
      hint: `free some space, delete a checkpoint with flotilla compose rm-checkpoint, or ${OPT_OUT.replace("it", "large data")}`,
    });
  }

  async #hasReflinks(from: string, to: string): Promise<boolean> {
    const script = `probe=$(mktemp -p "$1" .flotilla-XXXXXX) && trap 'rm -f "$probe"' EXIT &&
      file=$(find "$0" -type f -size +0 -print -quit) && cp --reflink=always -- "$file" "$probe"`;
    const probed = runProgram(["sh", "-c", script, from, to], this.#signal);
    return await probed.then(
      () => true,
      () => false,
    );
  }
}
