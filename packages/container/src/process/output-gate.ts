import type { OutputChunk, Sandbox } from "../runtime.js";
import { PacedQueue } from "./paced-queue.js";
import type { Pacer } from "./pacer.js";

/**
 * The maximum unread output of a sandbox. At this size the helper stops reading, and the writer
 * blocks once its pipe (64 KiB) is also full.
 */
export const OUTPUT_WINDOW_BYTES: number = 256 << 10;

/** The most that a reader gets in one step. Every byte may be a line. */
export const SLICE_BYTES: number = 8 << 10;

/** Hands output to its reader in paced slices, and gives the helper credit for what was read. */
export class OutputGate {
  readonly #grant: (bytes: number) => void;
  readonly #queue: PacedQueue<OutputChunk>;
  #reader: Sandbox["onOutput"];
  #read = 0;
  #received = 0;

  constructor(pacer: Pacer, grant: (bytes: number) => void) {
    this.#grant = grant;
    this.#queue = new PacedQueue({ pacer, minimumMs: 0, deliver: (chunk) => this.#deliver(chunk) });
    this.#queue.setPaused(true);
  }

  get reader(): Sandbox["onOutput"] {
    return this.#reader;
  }

  /** Setting a reader delivers the buffered output. Clearing it pauses delivery. */
  set reader(reader: Sandbox["onOutput"]) {
    this.#reader = reader;
    this.#queue.setPaused(reader === undefined);
  }

  /** Whether the helper may have run out of credit, and left output in the pipes. */
  get mayHaveFilled(): boolean {
    return this.#received >= OUTPUT_WINDOW_BYTES;
  }

  push({ stream, pid, data }: OutputChunk): void {
    this.#received += data.length;
    for (let at = 0; at < data.length; at += SLICE_BYTES) {
      const slice = data.subarray(at, at + SLICE_BYTES);
      // A small view would keep the whole receive buffer alive while it waits.
      const isSmall = data.length < data.buffer.byteLength / 4;
      this.#queue.push({ stream, pid, data: isSmall ? Buffer.from(slice) : slice });
    }
  }

  /** Resolves when the output so far has been read. Undefined if it has, or if there is no reader. */
  delivered(): Promise<void> | undefined {
    return this.#queue.delivered();
  }

  /** A new helper starts with a whole window. */
  reset(): void {
    this.#read = this.#queue.items.reduce((sum, chunk) => sum - chunk.data.length, 0);
  }

  #deliver(chunk: OutputChunk): unknown {
    try {
      return this.#reader?.(chunk);
    } finally {
      this.#read += chunk.data.length;
      if (this.#read >= OUTPUT_WINDOW_BYTES / 4) {
        this.#grant(this.#read);
        this.#read = 0;
      }
    }
  }
}
