import { RaftError, type Snapshot } from "../../index.js";
import { type Disk, type DiskFile, isDiskFull, readAll } from "../disk/disk.js";
import type { OpenStoredState, StoredState } from "../types.js";
import type { SnapshotPoint } from "../wal/types.js";
import { IncomingSnapshot } from "./incoming.js";
import { pointOfName, samePoint, snapshotName, WHOLE } from "./names.js";
import type { PiecePlaces } from "./piece-places.js";
import { SNAPSHOT_PIECE } from "./pieces.js";
import {
  readSnapshot,
  readSnapshotHead,
  readSnapshotState,
  writeSnapshot,
} from "./snapshot-file.js";
import { StoredStateFile } from "./stored-state.js";

/**
 * A member's snapshot directory. A file gets its final name only once it is complete and durable. A
 * partially received snapshot is kept, so that the transfer can resume.
 *
 * @example
 * ```ts
 * const store = await SnapshotStore.open(new NodeDisk(), "/var/lib/counter/snapshots", "counters");
 * const [newest] = await store.list();
 * ```
 */
export class SnapshotStore {
  readonly #disk: Disk;
  readonly #directory: string;
  readonly #clusterId: string;
  readonly #incoming: IncomingSnapshot;
  readonly #receiving = new Set<Promise<void>>();
  /** Snapshot files that are open for reading their state. */
  readonly #opened = new Set<StoredStateFile>();
  /** Called if a snapshot file cannot be read back correctly. */
  onUnreadable: (error: RaftError) => void = () => {};
  #temporary = 0;

  private constructor(
    disk: Disk,
    directory: string,
    clusterId: string,
    incoming: IncomingSnapshot,
  ) {
    this.#disk = disk;
    this.#directory = directory;
    this.#clusterId = clusterId;
    this.#incoming = incoming;
  }

  /** Opens or creates the directory and removes incomplete files. */
  static async open(disk: Disk, directory: string, clusterId: string): Promise<SnapshotStore> {
    await disk.makeDirectory(directory);
    const names = await disk.list(directory);
    for (const name of names) {
      if (name.endsWith(".tmp")) await disk.remove(`${directory}/${name}`);
    }
    const incoming = new IncomingSnapshot(disk, directory, clusterId, names);
    return new SnapshotStore(disk, directory, clusterId, incoming);
  }

  /**
   * Stores a local snapshot. Resolves with the file's length and a function that opens its state.
   */
  async write(
    snapshot: Snapshot,
    state: AsyncIterable<Uint8Array>,
  ): Promise<{ readonly length: number; readonly open: OpenStoredState }> {
    const { metadata } = snapshot;
    const { length, places } = await this.#store(metadata, (file) =>
      writeSnapshot(file, { clusterId: this.#clusterId, snapshot }, state),
    );
    return { length, open: () => this.#openState(metadata, places) };
  }

  /**
   * Returns the offset at which `receive` can resume: the number of verified bytes already stored.
   * This is the file's length if it is complete.
   */
  async receivedLength(at: SnapshotPoint): Promise<number> {
    return (await this.#wholeLength(at)) || (await this.#incoming.length(at));
  }

  /**
   * Stores and verifies a peer's snapshot file. `bytes` start at `from`, which is 0 or the result
   * of `receivedLength`. If the stream fails, the partial file is kept, even across a restart. Only
   * the most recent partial file is kept.
   *
   * @throws RaftError `snapshot-temporarily-unavailable` if another transfer is running or `from`
   * is wrong; `stopped`; `corrupt`, `wrong-cluster` or `disk-full`, which discard the partial file;
   * any error from `bytes`
   */
  async receive(at: SnapshotPoint, bytes: AsyncIterable<Uint8Array>, from = 0): Promise<void> {
    const received = this.#receive(at, bytes, from);
    this.#receiving.add(received);
    try {
      await received;
    } finally {
      this.#receiving.delete(received);
    }
  }

  /** Aborts any incoming transfer and stops all further reads and writes. */
  async close(): Promise<void> {
    this.#incoming.stop();
    for (const state of this.#opened) state.close();
    await Promise.allSettled(this.#receiving);
  }

  /** Yields the file's raw bytes from an offset, for sending. */
  async *bytes(index: number, from = 0): AsyncGenerator<Uint8Array, void, undefined> {
    const place = (await this.list()).find((at) => at.index === index);
    if (!place) throw new RaftError("snapshot-temporarily-unavailable", `no snapshot at ${index}`);
    const file = await this.#disk.open(this.#path(place), "existing");
    try {
      for (let at = from; ;) {
        const chunk = new Uint8Array(SNAPSHOT_PIECE);
        const got = await readAll(file, chunk, at);
        if (got > 0) yield chunk.subarray(0, got);
        if (got < chunk.length) return;
        at += got;
      }
    } finally {
      await file.close();
    }
  }

  /**
   * Reads a snapshot's header.
   *
   * @throws RaftError `corrupt`
   */
  async head(at: SnapshotPoint): Promise<Snapshot> {
    return await this.#with(at, async (file, path) => {
      const { snapshot } = await readSnapshotHead(file, path);
      return snapshot;
    });
  }

  /**
   * Passes the state to `take` and verifies the file in the same pass. The work of `take` is valid
   * only if this resolves.
   *
   * @throws RaftError `corrupt` or `wrong-cluster`; any error that `take` throws on undamaged data
   */
  async restore(
    at: SnapshotPoint,
    take: (state: AsyncIterable<Uint8Array>, open: OpenStoredState) => Promise<void>,
  ): Promise<Snapshot> {
    const expected = { ...at, clusterId: this.#clusterId };
    return await this.#with(at, (file, path) =>
      readSnapshot(file, path, expected, (state, places, pass) =>
        take(state, () => {
          pass();
          return this.#openState(at, places);
        }),
      ),
    );
  }

  /** Reads a whole snapshot and throws `corrupt` if it is damaged. */
  async verify(at: SnapshotPoint): Promise<void> {
    await this.restore(at, async () => {});
  }

  /** The state in a snapshot, piece by piece, each checked. */
  async *state(at: SnapshotPoint): AsyncGenerator<Uint8Array, void, undefined> {
    const path = this.#path(at);
    const file = await this.#disk.open(path, "existing");
    try {
      yield* readSnapshotState(file, path);
    } finally {
      await file.close();
    }
  }

  /** All snapshots, newest first. */
  async list(): Promise<SnapshotPoint[]> {
    const names = await this.#disk.list(this.#directory);
    const places = names.map((name) => pointOfName(name, WHOLE)).filter((at) => at !== null);
    return places.sort((a, b) => b.index - a.index);
  }

  /** Removes all snapshots up to the newest in `keep`, except those in `keep`. */
  async prune(keep: readonly SnapshotPoint[]): Promise<void> {
    const newest = Math.max(...keep.map((at) => at.index));
    const kept = (at: SnapshotPoint): boolean =>
      at.index > newest || keep.some((one) => samePoint(one, at));
    const old = (await this.list()).filter((at) => !kept(at));
    for (const at of old) await this.#disk.remove(this.#path(at));
    if (old.length > 0) await this.#disk.syncDirectory(this.#directory);
    await this.#incoming.supersede(newest);
  }

  async #receive(at: SnapshotPoint, bytes: AsyncIterable<Uint8Array>, from: number): Promise<void> {
    if (from > 0 && (await this.#wholeLength(at)) === from) {
      // The process that renamed the file may have exited before syncing the directory.
      await this.#disk.syncDirectory(this.#directory);
      return;
    }
    await this.#naming(at, async () => {
      const path = await this.#incoming.receive(at, bytes, from);
      await this.#publish(path, at);
      this.#incoming.renamed();
    });
  }

  #path(at: SnapshotPoint): string {
    return `${this.#directory}/${snapshotName(at, WHOLE)}`;
  }

  async #with<T>(
    at: SnapshotPoint,
    work: (file: DiskFile, path: string) => Promise<T>,
  ): Promise<T> {
    const path = this.#path(at);
    const file = await this.#disk.open(path, "existing");
    try {
      return await work(file, path);
    } finally {
      await file.close();
    }
  }

  async #openState(at: SnapshotPoint, places: PiecePlaces): Promise<StoredState> {
    const path = this.#path(at);
    const state = new StoredStateFile({
      file: await this.#disk.open(path, "read"),
      path,
      places,
      onUnreadable: (error) => this.onUnreadable(error),
      onClosed: (closed) => this.#opened.delete(closed),
    });
    this.#opened.add(state);
    return state;
  }

  async #store<T>(at: SnapshotPoint, fill: (file: DiskFile) => Promise<T>): Promise<T> {
    return await this.#naming(at, async () => {
      const temporary = `${this.#directory}/${++this.#temporary}.tmp`;
      const file = await this.#disk.open(temporary, "create");
      try {
        const filled = await fill(file);
        await file.close();
        await this.#publish(temporary, at);
        return filled;
      } catch (error) {
        await file.close().catch(() => {});
        await this.#disk.remove(temporary).catch(() => {});
        throw error;
      }
    });
  }

  /** Durably gives a complete, synced file its final name. */
  async #publish(path: string, at: SnapshotPoint): Promise<void> {
    await this.#disk.rename(path, this.#path(at));
    await this.#disk.syncDirectory(this.#directory);
  }

  async #naming<T>(at: SnapshotPoint, work: () => Promise<T>): Promise<T> {
    try {
      return await work();
    } catch (cause) {
      if (!isDiskFull(cause)) throw cause;
      throw new RaftError("disk-full", `${this.#path(at)}: no space left`, { cause });
    }
  }

  /** Returns the size of the snapshot file at `at`, or 0 if it is missing or damaged. */
  async #wholeLength(at: SnapshotPoint): Promise<number> {
    if (!(await this.list()).some((one) => samePoint(one, at))) return 0;
    try {
      await this.verify(at);
      return await this.#with(at, async (file) => await file.size());
    } catch (error) {
      if (RaftError.is(error)) return 0;
      throw error;
    }
  }
}
