import { types } from "node:util";
import { type ConfState, type MemoryStorage, RaftError } from "../../index.js";
import { encodeMembers } from "../group/members.js";
import type { Clock, Member, OpenStoredState, StateChunks, StateMachine } from "../types.js";
import type { DurableLog, SnapshotPoint } from "../wal/types.js";
import { intervalBytesFor, intervalFactorFor } from "./interval-factor.js";
import type { SnapshotStore } from "./snapshot-store.js";
import { abandon, checkChunk, checkState } from "./state-chunks.js";

/** Snapshots kept: the newest, and the one before in case the newest turns out damaged. */
const KEPT = 2;

export interface SnapshotterOptions {
  readonly log: DurableLog;
  readonly memory: MemoryStorage;
  readonly store: SnapshotStore;
  readonly stateMachine: Pick<StateMachine<never, never>, "snapshot">;
  readonly entries: number;
  readonly bytes: number;
  readonly keepEntries: number;
  readonly clock: Clock;
  /** Milliseconds to wait after a failure before taking a requested snapshot. */
  readonly retryMs: number;
  /** The snapshots that exist at startup, oldest first. */
  readonly marks: readonly SnapshotPoint[];
  /** Called when a snapshot and its log marker are durable. `ms` is how long that took. */
  readonly onTaken: (at: SnapshotPoint, ms: number) => void;
  /** Called when `reading` has become null. */
  readonly onRead: () => void;
  /** Called when an attempt fails. The member keeps running. */
  readonly onNotTaken: () => void;
  /** Called on a fatal log error. */
  readonly onFailure: (error: unknown) => void;
}

/** Number of samples of the applied byte count per `bytes` of log. */
const SAMPLES = 256;

/** The log position and membership that a snapshot corresponds to. */
export interface SnapshotPlace {
  readonly index: number;
  readonly term: number;
  readonly confState: ConfState;
  readonly members: readonly Member[];
}

/**
 * Takes local snapshots, one at a time: writes the file, records a marker in the log, then
 * compacts. The log on disk is kept back to the previous snapshot.
 */
export class Snapshotter {
  readonly #options: SnapshotterOptions;
  /** The index at which the last snapshot was started. */
  #index: number;
  #bytes = 0;
  /** Bytes applied since startup. `#samples` samples this total by index. */
  #total = 0;
  readonly #samples: { readonly index: number; readonly total: number }[];
  /** Size of the last local snapshot, or 0 if none was taken yet. */
  #size = 0;
  #wanted = false;
  /** After a failure, the earliest time to start a requested snapshot. */
  #notBefore = Number.NEGATIVE_INFINITY;
  /** The snapshots recorded in the log, oldest first. */
  #marks: readonly SnapshotPoint[];
  #running: Promise<void> | null = null;
  #stopped = false;
  /** The error of the last attempt. The next is made after another full snapshot interval. */
  lastError: Error | null = null;
  #reading: Promise<void> | null = null;
  #endReading = (): void => {};
  #readingSince = 0;

  constructor(options: SnapshotterOptions, index: number) {
    this.#options = options;
    this.#index = index;
    this.#samples = [{ index, total: 0 }];
    this.#marks = options.marks.slice(-KEPT);
  }

  /** Records that `bytes` of entries were applied, up to `index`. */
  count(index: number, bytes: number): void {
    this.#bytes += bytes;
    this.#total += bytes;
    if (this.#total - this.#samples.at(-1)!.total < this.#options.bytes / SAMPLES) return;
    this.#samples.push({ index, total: this.#total });
  }

  /** The newest snapshot's index, 0 where there is none. */
  get newest(): number {
    return this.#marks.at(-1)?.index ?? 0;
  }

  /** Pending while a snapshot reads the live state, which must not change meanwhile. Otherwise null. */
  get reading(): Promise<void> | null {
    return this.#reading;
  }

  /**
   * Ends a pause that has lasted `limitMs`, so that a slow snapshot of a fixed view fails no request.
   * A generator method's pause has no limit: its body runs only after the call, so it has fixed no view.
   */
  limitReading(limitMs: number): void {
    const { clock, stateMachine } = this.#options;
    if (this.#reading === null || types.isGeneratorFunction(stateMachine.snapshot)) return;
    if (clock.now() - this.#readingSince >= limitMs) this.#endReading();
  }

  /** Requests a new snapshot regardless of the thresholds, for example for a new member. */
  want(): void {
    this.#wanted = true;
  }

  get wanted(): boolean {
    return this.#wanted;
  }

  /** Records a snapshot from the leader, once it is in the log and the core. */
  async received(at: SnapshotPoint): Promise<void> {
    this.#index = at.index;
    this.#bytes = 0;
    await this.#release(at);
  }

  /** Starts a snapshot if one is due. The state machine must be exactly at `place`. */
  maybe(index: number, place: () => SnapshotPlace): void {
    if (this.#running) return;
    if (!this.#isDue(index)) return;
    this.#index = index;
    this.#bytes = 0;
    this.#wanted = false;
    const at = place();
    let state: StateChunks;
    try {
      state = checkState(this.#options.stateMachine.snapshot());
    } catch (error) {
      this.#failed(error);
      return;
    }
    if (state.isolated !== true) this.#beginReading();
    this.#running = this.#take(at, state, this.#total).finally(() => {
      this.#running = null;
    });
  }

  #beginReading(): void {
    this.#readingSince = this.#options.clock.now();
    this.#reading = new Promise((resolve) => {
      this.#endReading = () => {
        this.#reading = null;
        resolve();
        this.#options.onRead();
      };
    });
  }

  #isDue(index: number): boolean {
    const { entries, bytes, clock } = this.#options;
    const factor = intervalFactorFor(this.#size);
    if (index - this.#index >= entries * factor) return true;
    if (index !== this.#index && this.#bytes >= intervalBytesFor(this.#size, bytes)) return true;
    // A snapshot taken since the request already satisfies it.
    if (this.newest >= index) this.#wanted = false;
    return this.#wanted && clock.now() >= this.#notBefore;
  }

  /** Records a failure for `status()`. The member continues with a longer log. */
  #failed(error: unknown): void {
    this.lastError = asError(error);
    this.#options.onNotTaken();
    this.#notBefore = this.#options.clock.now() + this.#options.retryMs;
  }

  /** Aborts the snapshot in progress. */
  async stop(): Promise<void> {
    this.#stopped = true;
    await this.#running;
  }

  async *#whileRunning(state: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    for await (const chunk of state) {
      if (this.#stopped) throw new RaftError("stopped", "the group was closed");
      yield checkChunk(chunk);
    }
    // The writer has copied the last chunk, so the state may change while the file is synced.
    this.#endReading();
  }

  async #take(at: SnapshotPlace, state: StateChunks, total: number): Promise<void> {
    const { store, memory } = this.#options;
    const { index, term, confState } = at;
    const data = encodeMembers(at.members);
    const begun = this.#options.clock.now();
    let open: OpenStoredState;
    try {
      const snapshot = { metadata: { index, term, confState }, data };
      const written = await store.write(snapshot, this.#whileRunning(state));
      this.#size = written.length;
      open = written.open;
      this.lastError = null;
    } catch (error) {
      // Release the state machine's point-in-time view. The write may have failed before it read
      // the first chunk.
      await abandon(state);
      this.#failed(error);
      this.#endReading();
      return;
    }
    try {
      if (this.#isSuperseded(index)) return;
      await this.#options.log.append({ snapshot: { index, term }, sync: true });
      if (this.#isSuperseded(index)) return;
      memory.createSnapshot(index, confState, data);
      const last = this.#lastDropped(index, total);
      if (last >= memory.firstIndex()) memory.compact(last);
      await this.#offer(state, open);
      await this.#release({ index, term });
      this.#options.onTaken({ index, term }, this.#options.clock.now() - begun);
    } catch (error) {
      if (!RaftError.is(error) || error.code !== "stopped") this.#options.onFailure(error);
    }
  }

  /**
   * Lets the state machine read its state from the file. If that fails, the state stays in memory.
   */
  async #offer(state: StateChunks, open: OpenStoredState): Promise<void> {
    try {
      await state.stored?.(open);
    } catch (error) {
      this.lastError = asError(error);
    }
  }

  /**
   * Returns the last index to compact after a snapshot at `index`, where `total` bytes had been
   * applied. Later entries are kept for slow followers, limited by `keepEntries` and `bytes`.
   */
  #lastDropped(index: number, total: number): number {
    const { keepEntries, bytes } = this.#options;
    this.#samples.splice(
      0,
      this.#samples.findIndex((note) => total - note.total <= bytes),
    );
    return Math.min(index, Math.max(index - keepEntries, this.#samples[0]!.index));
  }

  /** True if a later snapshot arrived from the leader while this one was being written. */
  #isSuperseded(index: number): boolean {
    return this.#options.memory.firstIndex() > index;
  }

  /** Deletes the files and log that neither the two newest snapshots nor slow followers need. */
  async #release(newest: SnapshotPoint): Promise<void> {
    const { store, log, memory } = this.#options;
    this.#marks = [...this.#marks, newest].slice(-KEPT);
    await store.prune(this.#marks);
    if (this.#marks.length < KEPT) return;
    await log.release(Math.min(this.#marks[0]!.index, memory.firstIndex() - 1));
  }
}

function asError(error: unknown): Error {
  return error instanceof Error ? error : new Error(String(error));
}
