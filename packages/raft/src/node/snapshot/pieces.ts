import { crc32, crc32c } from "node:zlib";
import type { RaftError } from "../../index.js";
import { type DiskFile, readAll, writeAll } from "../disk/disk.js";
import { damageError } from "../wal/damage.js";
import { OLDER_RELEASE } from "../wal/segment.js";

/*
 * A snapshot file is a sequence of pieces. Each is `u32 length, u32 CRC, bytes` (little-endian),
 * zero-padded to a multiple of 8. The header comes first, then the state in pieces of at most 256
 * KiB, then an empty final piece.
 *
 * The CRC is a CRC-32 of the bytes and padding, seeded with the length. The final piece's CRC
 * covers all earlier CRCs, so truncation at a piece boundary and reordered pieces are detected.
 */

/** Bytes of state in a piece. */
export const SNAPSHOT_PIECE: number = 256 * 1024;
/** A longer piece indicates corruption. Only the header may exceed `SNAPSHOT_PIECE`. */
const MAX_PIECE = 64 * SNAPSHOT_PIECE;
/** Bytes of a piece before its content: length and CRC. */
export const PIECE_HEAD = 8;
const PADDING: Uint8Array = new Uint8Array(PIECE_HEAD);
/** The I/O block size. Small files use smaller buffers. */
const BLOCK = 1024 * 1024;
const FIRST_BLOCK = 16 * 1024;

/** Writes pieces to a new file, buffered in blocks. */
export class PieceWriter {
  readonly #file: DiskFile;
  #block: Uint8Array = new Uint8Array(FIRST_BLOCK);
  /** The write of the previous block, which resolves with its buffer for reuse. */
  #writing: Promise<Uint8Array> | null = null;
  /** `#used` counts the bytes in the current block, and `#at` is the block's file offset. */
  #used = 0;
  #at = 0;
  #all = 0;

  constructor(file: DiskFile) {
    this.#file = file;
  }

  /** Appends a piece. Does nothing if `bytes` is empty. */
  async add(bytes: Uint8Array): Promise<void> {
    if (bytes.length === 0) return;
    const { length } = bytes;
    const padding = PADDING.subarray(0, padded(length) - length);
    await this.#head(length, crc32(padding, crc32(bytes, length)));
    await this.#put(bytes);
    await this.#put(padding);
  }

  /** Writes the final piece and flushes. Resolves with the file's length. */
  async end(): Promise<number> {
    await this.#head(0, this.#all);
    await this.#writing;
    await writeAll(this.#file, this.#block.subarray(0, this.#used), this.#at);
    return this.#at + this.#used;
  }

  /** Waits for any pending write, ignoring its errors, so that the file can be closed. */
  async settle(): Promise<void> {
    await this.#writing?.catch(() => {});
  }

  async #head(length: number, crc: number): Promise<void> {
    if (this.#used === this.#block.length) await this.#nextBlock();
    const view = new DataView(this.#block.buffer, this.#used, PIECE_HEAD);
    view.setUint32(0, length, true);
    view.setUint32(4, crc, true);
    this.#all = crc32(this.#block.subarray(this.#used + 4, this.#used + PIECE_HEAD), this.#all);
    this.#used += PIECE_HEAD;
  }

  async #put(bytes: Uint8Array): Promise<void> {
    for (let at = 0; at < bytes.length;) {
      if (this.#used === this.#block.length) await this.#nextBlock();
      const part = bytes.subarray(at, at + this.#block.length - this.#used);
      this.#block.set(part, this.#used);
      this.#used += part.length;
      at += part.length;
    }
  }

  /** Starts writing the current block, and switches to another buffer to fill meanwhile. */
  async #nextBlock(): Promise<void> {
    const free = await this.#writing;
    const block = this.#block;
    this.#writing = writeAll(this.#file, block.subarray(0, this.#used), this.#at).then(() => block);
    // Avoid an unhandled rejection. The error surfaces when the promise is awaited.
    this.#writing.catch(() => {});
    this.#at += this.#used;
    this.#used = 0;
    this.#block = free?.length === BLOCK ? free : new Uint8Array(BLOCK);
  }
}

/** Incrementally parses and verifies a snapshot file from chunks of any size. */
export class PieceParser {
  readonly #path: string;
  readonly #onHead: (head: Uint8Array) => void;
  #length = 0;
  #all = 0;
  #ended = false;
  /** The incomplete piece: its chunks, their total size, and the size known to be needed. */
  #parts: Uint8Array[] = [];
  #have = 0;
  #need = PIECE_HEAD;

  /** `onHead` receives the header piece, and throws to reject it. */
  constructor(path: string, onHead: (head: Uint8Array) => void = () => {}) {
    this.#path = path;
    this.#onHead = onHead;
  }

  /** Total size of the complete pieces so far. */
  get length(): number {
    return this.#length;
  }

  /** True once the final piece has been read and verified. */
  get ended(): boolean {
    return this.#ended;
  }

  /**
   * Consumes the next bytes and returns the pieces that they complete.
   * @throws RaftError `corrupt`
   */
  add(bytes: Uint8Array): Uint8Array[] {
    const whole: Uint8Array[] = [];
    for (let at = 0; at < bytes.length;) {
      if (this.#ended) throw this.#corrupt("unexpected data after the end");
      if (this.#have === 0) this.#need = sizeAt(bytes, at);
      const part = bytes.subarray(at, at + this.#need - this.#have);
      this.#parts.push(part);
      this.#have += part.length;
      at += part.length;
      if (this.#have < this.#need) break;
      const piece = this.#take();
      if (piece) whole.push(piece);
    }
    return whole;
  }

  /** Discards the incomplete piece. Input must resume at offset `length`. */
  rewind(): void {
    this.#parts = [];
    this.#have = 0;
    this.#need = PIECE_HEAD;
  }

  /**
   * Call at the end of input.
   * @throws RaftError `corrupt` if the file is incomplete
   */
  finish(): void {
    if (this.#ended) return;
    throw this.#corrupt(this.#have > PIECE_HEAD ? "truncated piece" : "the file is truncated");
  }

  /**
   * Parses the buffered bytes. Returns a piece, or null after a piece header or the final piece.
   */
  #take(): Uint8Array | null {
    const bytes = this.#parts.length === 1 ? this.#parts[0]! : Buffer.concat(this.#parts);
    this.#parts = [bytes];
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    const length = view.getUint32(0, true);
    const crc = view.getUint32(4, true);
    if (length > MAX_PIECE) throw this.#corrupt("invalid piece length");
    if (length === 0) {
      if (this.#length === 0) throw this.#corrupt("the header is missing");
      if (crc !== this.#all) throw this.#corrupt("the file checksum does not match");
      this.#ended = true;
    } else if (this.#need === PIECE_HEAD) {
      this.#need = PIECE_HEAD + padded(length);
      return null;
    } else if (!checkedPiece(bytes, length)) {
      if (this.#length === 0 && crc32c(bytes.subarray(PIECE_HEAD, PIECE_HEAD + length)) === crc) {
        throw snapshotDamaged(this.#path, 0, `layout version 1: ${OLDER_RELEASE}`);
      }
      throw this.#corrupt("a piece's checksum does not match");
    }
    if (this.#length === 0) this.#onHead(bytes.subarray(PIECE_HEAD, PIECE_HEAD + length));
    this.#all = crc32(bytes.subarray(4, PIECE_HEAD), this.#all);
    this.#length += this.#have;
    this.rewind();
    return length === 0 ? null : bytes.subarray(PIECE_HEAD, PIECE_HEAD + length);
  }

  #corrupt(what: string): RaftError {
    return snapshotDamaged(this.#path, this.#length, `snapshot damaged: ${what}`);
  }
}

/** Returns a piece's content, or null if its length is not `length` or its CRC is wrong. */
export function checkedPiece(piece: Uint8Array, length: number): Uint8Array | null {
  const view = new DataView(piece.buffer, piece.byteOffset, PIECE_HEAD);
  if (view.getUint32(0, true) !== length) return null;
  if (crc32(piece.subarray(PIECE_HEAD), length) !== view.getUint32(4, true)) return null;
  return piece.subarray(PIECE_HEAD, PIECE_HEAD + length);
}

/**
 * Returns the size of the piece at `at` if `bytes` contains all of it, which avoids a copy.
 * Otherwise returns the size of a piece header.
 */
function sizeAt(bytes: Uint8Array, at: number): number {
  if (at + PIECE_HEAD > bytes.length) return PIECE_HEAD;
  const length = new DataView(bytes.buffer, bytes.byteOffset + at, PIECE_HEAD).getUint32(0, true);
  const size = PIECE_HEAD + padded(length);
  return at + size <= bytes.length ? size : PIECE_HEAD;
}

/** Rounds up to a multiple of 8, so that typed arrays can view numbers in the state in place. */
export function padded(length: number): number {
  return Math.ceil(length / 8) * 8;
}

/** An error for damage in the snapshot file at `path`. */
export function snapshotDamaged(path: string, offset: number, what: string): RaftError {
  return damageError({ file: path, offset, index: null, kind: "corrupt", what });
}

/**
 * Yields a file's verified pieces. Once `isPassing` returns true, buffers are reused, so a piece is
 * valid only until the next one is requested.
 * @throws RaftError `corrupt` naming file and offset
 */
export async function* readPieces(
  file: DiskFile,
  path: string,
  parser: PieceParser = new PieceParser(path),
  isPassing: () => boolean = () => false,
): AsyncGenerator<Uint8Array, void, undefined> {
  // Add one byte, so that a small file ends with a short read, which signals the end.
  const size = Math.min(BLOCK, (await file.size()) + 1);
  let next = readBlock(file, 0, Buffer.allocUnsafeSlow(size));
  let before: Uint8Array | null = null;
  let free: Uint8Array | null = null;
  try {
    for (let at = size; ; at += size) {
      const block = await next;
      const isLast = block.length < size;
      // Read ahead while the caller processes this block.
      if (!isLast) next = readBlock(file, at, free ?? Buffer.allocUnsafeSlow(size));
      const isFreeLater = isPassing();
      yield* parser.add(block);
      if (isLast) break;
      // Reuse the previous block only now, because a piece may have started in it.
      free = before;
      before = isFreeLater ? block : null;
    }
  } finally {
    await next.catch(() => {});
  }
  parser.finish();
}

function readBlock(file: DiskFile, at: number, block: Uint8Array): Promise<Uint8Array> {
  const read = readAll(file, block, at).then((got) => block.subarray(0, got));
  // Avoid an unhandled rejection. The error surfaces when the promise is awaited.
  read.catch(() => {});
  return read;
}
