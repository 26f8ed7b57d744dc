/** systemd's LineMax=: a longer line is cut into several entries. */
export const LINE_BYTES_MAX: number = 48 * 1024;

/** Maximum number of streams with a buffered partial line. Beyond it, the oldest is flushed. */
const STREAMS_MAX = 1024;

const NEWLINE = 0x0a;

/** The limit of a {@link LineSplitter}. */
export interface LineLimit {
  readonly bytesMax?: number;
  /** Called after the first part of a longer line has been emitted. */
  readonly onCut?: () => void;
}

/** The start of a line. Its buffer doubles, so that a long line is not copied for each chunk. */
class PartialLine {
  #buffer: Buffer = Buffer.alloc(0);
  #length = 0;

  get bytes(): Buffer {
    return this.#buffer.subarray(0, this.#length);
  }

  append(data: Buffer): this {
    const length = this.#length + data.length;
    if (length > this.#buffer.length) {
      this.#buffer = Buffer.concat([this.bytes], Math.max(length, 2 * this.#length));
    }
    this.#length += data.copy(this.#buffer, this.#length);
    return this;
  }
}

/**
 * Splits the chunks of many keyed streams into lines, and emits those of a chunk together. A partial
 * line is buffered, by default up to {@link LINE_BYTES_MAX} bytes. Invalid UTF-8 becomes U+FFFD.
 */
export class LineSplitter {
  readonly #emit: (key: string, lines: readonly string[]) => void;
  readonly #bytesMax: number;
  readonly #onCut: (() => void) | undefined;
  readonly #partial = new Map<string, PartialLine>();

  constructor(emit: (key: string, lines: readonly string[]) => void, limit: LineLimit = {}) {
    this.#emit = emit;
    this.#bytesMax = limit.bytesMax ?? LINE_BYTES_MAX;
    this.#onCut = limit.onCut;
  }

  push(key: string, data: Uint8Array): void {
    const chunk = Buffer.from(data.buffer, data.byteOffset, data.byteLength);
    let text = this.#partial.get(key)?.append(chunk).bytes ?? chunk;
    const isUnfinished = text !== chunk && !chunk.includes(NEWLINE);
    if (isUnfinished && text.length <= this.#bytesMax) return;
    for (;;) {
      // No line that ends in this window is too long.
      const end = text.subarray(0, this.#bytesMax + 1).lastIndexOf(NEWLINE);
      if (end >= 0) {
        this.#emit(key, text.toString("utf8", 0, end).split("\n"));
        text = text.subarray(end + 1);
      } else if (text.length > this.#bytesMax) {
        const cut = cutPoint(text, this.#bytesMax);
        this.#emit(key, [text.toString("utf8", 0, cut)]);
        this.#onCut?.();
        text = text.subarray(cut);
      } else break;
    }
    this.#keep(key, text);
  }

  /** Emits the partial lines, except those that `take` accepts. */
  flush(take?: (key: string, bytes: Buffer) => boolean): void {
    for (const [key, { bytes }] of this.#partial) {
      this.#partial.delete(key);
      if (!take?.(key, bytes)) this.#emit(key, [bytes.toString("utf8")]);
    }
  }

  #keep(key: string, rest: Buffer): void {
    this.#partial.delete(key);
    if (rest.length === 0) return;
    this.#partial.set(key, new PartialLine().append(rest));
    for (const [oldest, { bytes }] of this.#partial) {
      if (this.#partial.size <= STREAMS_MAX) break;
      this.#partial.delete(oldest);
      this.#emit(oldest, [bytes.toString("utf8")]);
    }
  }
}

/** The last start of a UTF-8 character at or before `end`, so that no character is cut in two. */
function cutPoint(text: Buffer, end: number): number {
  let cut = end;
  while (cut > 0 && cut > end - 4 && ((text[cut] ?? 0) & 0xc0) === 0x80) cut -= 1;
  return cut > 0 ? cut : end;
}
