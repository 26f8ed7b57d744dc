import type { OpenStoredState, StateChunks } from "@flotilla/raft/node";
import type { Pin } from "../pins.js";
import type { Steps, Turns } from "../turns.js";
import type { SnapshotChunks } from "./writer.js";

/**
 * Bytes produced in advance. Otherwise each chunk would wait for a whole turn of a busy event loop,
 * and a snapshot that is slower than the writes leaves a long log.
 */
const AHEAD_BYTES = 2 * 1024 * 1024;

/** A snapshot's chunks, and the resources to release afterwards. */
export interface SnapshotSource {
  /** Each chunk costs about a millisecond. */
  readonly chunks: SnapshotChunks;
  readonly pin: Pin;
  readonly turns: Turns;
  readonly ended: () => void;
  /** Called once the snapshot is durable. `open` opens its file. */
  readonly stored?: (open: OpenStoredState) => Promise<void>;
}

/** A single-use snapshot stream. Its revision stays pinned until it is finished or abandoned. */
export class SnapshotStream implements AsyncIterableIterator<Uint8Array>, StateChunks {
  /** It reads a pinned revision, so writes continue meanwhile. */
  readonly isolated = true;
  readonly #source: SnapshotSource;
  #ahead: Uint8Array[] = [];
  #ended = false;

  constructor(source: SnapshotSource) {
    this.#source = source;
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  /** The next chunk. Rejects once the state was replaced. */
  async next(): Promise<IteratorResult<Uint8Array>> {
    if (this.#ended) return { done: true, value: undefined };
    const { pin, turns } = this.#source;
    try {
      pin.check();
      if (this.#ahead.length === 0) this.#ahead = await turns.run(this.#make());
      const value = this.#ahead.shift();
      if (value !== undefined) return { done: false, value };
      this.#end();
      return { done: true, value: undefined };
    } catch (error) {
      this.#end();
      throw error;
    }
  }

  async return(): Promise<IteratorResult<Uint8Array>> {
    this.#end();
    return { done: true, value: undefined };
  }

  async stored(open: OpenStoredState): Promise<void> {
    await this.#source.stored?.(open);
  }

  /** Produces the next few chunks, one per step. Returns none at the end. */
  *#make(): Steps<Uint8Array[]> {
    const made: Uint8Array[] = [];
    for (let bytes = 0; bytes < AHEAD_BYTES;) {
      const next = this.#source.chunks.next();
      if (next.done === true) break;
      if (typeof next.value === "function") {
        yield next.value;
        continue;
      }
      made.push(next.value);
      bytes += next.value.length;
      yield;
    }
    return made;
  }

  #end(): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#ahead = [];
    this.#source.pin.release();
    this.#source.ended();
  }
}
