import { CHUNK_BYTES } from "../system/files.js";
import {
  ABORTED,
  END_OF_INPUT,
  INPUT_FAILED,
  LENGTHS,
  PRODUCED,
  READY,
  SLOTS,
} from "./protocol.js";

/** The caller's end of the shared memory of one job. See `protocol.ts`. */
export class Feed {
  readonly control: Int32Array = new Int32Array(new SharedArrayBuffer(4 * (LENGTHS + SLOTS)));
  /** Set if the input stream has thrown. */
  failure: { readonly error: unknown } | undefined;
  readonly #ring: Uint8Array;
  #produced = 0;
  #consumed = 0;
  #filled = 0;
  #stopped = false;
  #onFreeSlot: (() => void) | undefined;

  constructor(ring: SharedArrayBuffer) {
    this.#ring = Buffer.from(ring);
  }

  /** Copies a stream to the worker until the stream ends or `stop` is called. Never rejects. */
  async copy(input: AsyncIterable<Uint8Array>): Promise<void> {
    try {
      for await (const chunk of input) {
        for (let offset = 0; offset < chunk.length;) {
          if (!(await this.#waitForSlot())) return;
          const piece = chunk.subarray(offset, offset + CHUNK_BYTES - this.#filled);
          this.#ring.set(piece, (this.#produced % SLOTS) * CHUNK_BYTES + this.#filled);
          offset += piece.length;
          this.#filled += piece.length;
          if (this.#filled === CHUNK_BYTES) this.#publish(CHUNK_BYTES);
        }
      }
    } catch (error) {
      this.failure = { error };
    }
    if (this.#filled > 0 && !this.#stopped) this.#publish(this.#filled);
    if (await this.#waitForSlot()) this.#publish(this.failure ? INPUT_FAILED : END_OF_INPUT);
  }

  /** Records that the worker has finished with a slot. */
  consumed(): void {
    this.#consumed++;
    this.#onFreeSlot?.();
  }

  /** Ends the job's `waitUntilReady`. */
  markReady(): void {
    Atomics.store(this.control, READY, 1);
    Atomics.notify(this.control, READY);
  }

  /** Stops copying and tells the job to stop. */
  stop(): void {
    this.#stopped = true;
    Atomics.store(this.control, ABORTED, 1);
    this.markReady();
    // Changing the counter wakes a worker that is waiting, or is about to wait, for input.
    Atomics.add(this.control, PRODUCED, 1);
    Atomics.notify(this.control, PRODUCED);
    this.#onFreeSlot?.();
  }

  async #waitForSlot(): Promise<boolean> {
    while (!this.#stopped && this.#produced - this.#consumed === SLOTS) {
      await new Promise<void>((resolve) => {
        this.#onFreeSlot = resolve;
      });
    }
    return !this.#stopped;
  }

  #publish(length: number): void {
    Atomics.store(this.control, LENGTHS + (this.#produced % SLOTS), length);
    Atomics.store(this.control, PRODUCED, ++this.#produced);
    Atomics.notify(this.control, PRODUCED);
    this.#filled = 0;
  }
}
