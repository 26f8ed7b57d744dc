import type { RaftError } from "../../index.js";
import { type DiskFile, readAll, writeAll } from "../disk/disk.js";
import { crc32 } from "../wal/crc32.js";
import { crc32c } from "../wal/crc32c.js";
import { damageError } from "../wal/damage.js";
import { OLDER_RELEASE } from "../wal/segment.js";

/*
 * A snapshot file is a row of pieces, each `u32 length, u32 CRC, bytes` (little-endian) and zeros up to a
 * multiple of 8: first the head, then the state in pieces of at most 256 KiB, last an empty piece. The CRC
 * is CRC-32 over bytes and zeros, going on from the length as if that were an earlier CRC; that of the last piece
 * is over all CRCs before it, so that a file cut at a piece's end or with pieces exchanged does not pass.
 */

/** Bytes of state in a piece. */
export const SNAPSHOT_PIECE: number = 256 * 1024;
/** A longer piece than this is a lie: only a head can be longer than a piece of state. */
const MAX_PIECE = 64 * SNAPSHOT_PIECE;
/** Bytes of a piece before its content: length and CRC. */
export const PIECE_HEAD = 8;
const PADDING: Uint8Array = new Uint8Array(PIECE_HEAD);
/** Bytes of the file that are read or written at a time; a small file takes less memory. */
const BLOCK = 1024 * 1024;
const FIRST_BLOCK = 16 * 1024;

/** Writes pieces to a new file, many at a time. */
export class PieceWriter {
  readonly #file: DiskFile;
  #block: Uint8Array = new Uint8Array(FIRST_BLOCK);
  /** The block before, while it is being written. */
  #writing: Promise<Uint8Array> | null = null;
  /** Bytes in the block, and in the file before it. */
  #used = 0;
  #at = 0;
  #all = 0;

  constructor(file: DiskFile) {
    this.#file = file;
  }

  /** Nothing is written for no bytes. */
  async add(bytes: Uint8Array): Promise<void> {
    if (bytes.length === 0) return;
    const { length } = bytes;
    const padding = PADDING.subarray(0, padded(length) - length);
    await this.#head(length, crc32(padding, 0, padding.length, crc32(bytes, 0, length, length)));
    await this.#put(bytes);
    await this.#put(padding);
  }

  /** Writes what is left; resolves with the file's length. */
  async end(): Promise<number> {
    await this.#head(0, this.#all);
    await this.#writing;
    await writeAll(this.#file, this.#block.subarray(0, this.#used), this.#at);
    return this.#at + this.#used;
  }

  /** Resolves once nothing is being written any more: the file may be closed then, whatever went wrong. */
  async settle(): Promise<void> {
    await this.#writing?.catch(() => {});
  }

  async #head(length: number, crc: number): Promise<void> {
    if (this.#used === this.#block.length) await this.#nextBlock();
    const view = new DataView(this.#block.buffer, this.#used, PIECE_HEAD);
    view.setUint32(0, length, true);
    view.setUint32(4, crc, true);
    this.#all = crc32(this.#block, this.#used + 4, this.#used + PIECE_HEAD, this.#all);
    this.#used += PIECE_HEAD;
  }

  async #put(bytes: Uint8Array): Promise<void> {
    for (let at = 0; at < bytes.length; ) {
      if (this.#used === this.#block.length) await this.#nextBlock();
      const part = bytes.subarray(at, at + this.#block.length - this.#used);
      this.#block.set(part, this.#used);
      this.#used += part.length;
      at += part.length;
    }
  }

  /** Hands the block to the disk, which works while the next one is filled. */
  async #nextBlock(): Promise<void> {
    const free = await this.#writing;
    const block = this.#block;
    this.#writing = writeAll(this.#file, block.subarray(0, this.#used), this.#at).then(() => block);
    // Met by whoever waits for it, which may be later.
    this.#writing.catch(() => {});
    this.#at += this.#used;
    this.#used = 0;
    this.#block = free?.length === BLOCK ? free : new Uint8Array(BLOCK);
  }
}

/** Takes a file apart and checks it as its bytes come, in whatever cuts they come. */
export class PieceParser {
  readonly #path: string;
  readonly #onHead: (head: Uint8Array) => void;
  #length = 0;
  #all = 0;
  #ended = false;
  /** The piece that is coming: what is here of it, and how much that is to be as far as known. */
  #parts: Uint8Array[] = [];
  #have = 0;
  #need = PIECE_HEAD;

  /** `onHead` gets the first piece, and throws where it is not the right one. */
  constructor(path: string, onHead: (head: Uint8Array) => void = () => {}) {
    this.#path = path;
    this.#onHead = onHead;
  }

  /** Bytes of all whole pieces so far. */
  get length(): number {
    return this.#length;
  }

  /** True once the file's own end was there, and all of it was right. */
  get ended(): boolean {
    return this.#ended;
  }

  /** Takes the next bytes; returns the pieces that became whole. @throws RaftError `corrupt` */
  add(bytes: Uint8Array): Uint8Array[] {
    const whole: Uint8Array[] = [];
    for (let at = 0; at < bytes.length; ) {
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

  /** Forgets the piece that is not whole: the next bytes are those from `length` on. */
  rewind(): void {
    this.#parts = [];
    this.#have = 0;
    this.#need = PIECE_HEAD;
  }

  /** To be called where the bytes end. @throws RaftError `corrupt` unless the file ends there, too */
  finish(): void {
    if (this.#ended) return;
    throw this.#corrupt(this.#have > PIECE_HEAD ? "truncated piece" : "the file is truncated");
  }

  /** All that was needed is here: a piece, or null after a piece's head or the end. */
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
      if (this.#length === 0 && crc32c(bytes, PIECE_HEAD, PIECE_HEAD + length) === crc) {
        throw snapshotDamaged(this.#path, 0, `layout version 1: ${OLDER_RELEASE}`);
      }
      throw this.#corrupt("a piece's checksum does not match");
    }
    if (this.#length === 0) this.#onHead(bytes.subarray(PIECE_HEAD, PIECE_HEAD + length));
    this.#all = crc32(bytes, 4, PIECE_HEAD, this.#all);
    this.#length += this.#have;
    this.rewind();
    return length === 0 ? null : bytes.subarray(PIECE_HEAD, PIECE_HEAD + length);
  }

  #corrupt(what: string): RaftError {
    return snapshotDamaged(this.#path, this.#length, `snapshot damaged: ${what}`);
  }
}

/** The content of a whole piece of `length` bytes; null where it is another one, or damaged. */
export function checkedPiece(piece: Uint8Array, length: number): Uint8Array | null {
  const view = new DataView(piece.buffer, piece.byteOffset, PIECE_HEAD);
  if (view.getUint32(0, true) !== length) return null;
  if (crc32(piece, PIECE_HEAD, piece.length, length) !== view.getUint32(4, true)) return null;
  return piece.subarray(PIECE_HEAD, PIECE_HEAD + length);
}

/** Bytes of the piece that begins here, so that one that lies here whole is not copied; else its head's. */
function sizeAt(bytes: Uint8Array, at: number): number {
  if (at + PIECE_HEAD > bytes.length) return PIECE_HEAD;
  const length = new DataView(bytes.buffer, bytes.byteOffset + at, PIECE_HEAD).getUint32(0, true);
  const size = PIECE_HEAD + padded(length);
  return at + size <= bytes.length ? size : PIECE_HEAD;
}

/** Bytes that a piece's content takes: so that numbers in a state lie where typed arrays can look at them. */
export function padded(length: number): number {
  return Math.ceil(length / 8) * 8;
}

/** An error for damage in the snapshot file at `path`. */
export function snapshotDamaged(path: string, offset: number, what: string): RaftError {
  return damageError({ file: path, offset, index: null, kind: "corrupt", what });
}

/**
 * The pieces of a file, each checked. Once `isPassing` says so, each is good only until the next is asked for.
 *
 * @throws RaftError `corrupt` naming file and offset
 */
export async function* readPieces(
  file: DiskFile,
  path: string,
  parser: PieceParser = new PieceParser(path),
  isPassing: () => boolean = () => false,
): AsyncGenerator<Uint8Array, void, undefined> {
  // One more than there are, so that the last block is seen to be short.
  const size = Math.min(BLOCK, (await file.size()) + 1);
  let next = readBlock(file, 0, Buffer.allocUnsafeSlow(size));
  let before: Uint8Array | null = null;
  let free: Uint8Array | null = null;
  try {
    for (let at = size; ; at += size) {
      const block = await next;
      const isLast = block.length < size;
      // The disk works while these are made use of.
      if (!isLast) next = readBlock(file, at, free ?? Buffer.allocUnsafeSlow(size));
      const isFreeLater = isPassing();
      yield* parser.add(block);
      if (isLast) break;
      // Only now: a piece may have begun in the block before.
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
  // Met by whoever waits for it, which may be later.
  read.catch(() => {});
  return read;
}
