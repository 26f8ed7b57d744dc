import { RaftError } from "../../index.js";
import { type DiskFile, errorCode, readAll } from "../disk/disk.js";
import type { StoredState } from "../types.js";
import type { PiecePlace, PiecePlaces } from "./piece-places.js";
import { checkedPiece, PIECE_HEAD, padded, snapshotDamaged } from "./pieces.js";

/** Size of the LRU cache of pieces. */
const CACHE_BYTES = 32 * 1024 * 1024;

/** Maximum bytes per prefetch, small enough to still be cached when they are read. */
const PREFETCH_BYTES = CACHE_BYTES / 2;

/** Read-ahead distance for sequential readers. */
const AHEAD_BYTES = 2 * 1024 * 1024;
/** Maximum number of sequential readers tracked, each identified by its last position. */
const READERS_MAX = 8;

/**
 * A read of less than 1/VIEWED_PART of a piece is copied, so it does not retain the whole piece.
 */
const VIEWED_PART = 4;

export interface StoredStateOptions {
  readonly file: DiskFile;
  readonly path: string;
  readonly places: PiecePlaces;
  /** Called on a read error or checksum mismatch. */
  readonly onUnreadable: (error: RaftError) => void;
  readonly onClosed: (state: StoredStateFile) => void;
}

/** Reads and verifies the pieces of a snapshot's state on demand. */
export class StoredStateFile implements StoredState {
  readonly #options: StoredStateOptions;
  /** Pieces by file offset, least recently used first. */
  readonly #cache = new Map<number, Uint8Array>();
  #cached = 0;
  /** Reads in progress, by file offset. */
  readonly #fetching = new Map<number, Promise<void>>();
  /** Recent readers: the position each has reached, and the end of its read-ahead. */
  readonly #readers: { at: number; fetchedTo: number }[] = [];
  #closed = false;

  constructor(options: StoredStateOptions) {
    this.#options = options;
  }

  read(position: number, length: number): Uint8Array {
    const { bytes, from } = this.#pieceAt(position);
    if (from + length <= bytes.length) {
      const found = bytes.subarray(from, from + length);
      return length * VIEWED_PART < bytes.length ? copyOf(found) : found;
    }
    const joined = new Uint8Array(length);
    for (let done = 0; done < length;) {
      const piece = this.#pieceAt(position + done);
      const part = piece.bytes.subarray(piece.from, piece.from + length - done);
      joined.set(part, done);
      done += part.length;
    }
    return joined;
  }

  prefetch(position: number, length: number): Promise<void> | null {
    if (this.#closed) return null;
    const missing: Promise<void>[] = [];
    const end = position + Math.min(length, PREFETCH_BYTES);
    let at = position;
    while (at < end) {
      const place = this.#options.places.find(at);
      if (!place) break;
      const bytes = this.#cache.get(place.offset);
      if (bytes) this.#use(place.offset, bytes);
      else missing.push(this.#fetch(place));
      at = place.position + place.length;
    }
    this.#readAhead(position, at);
    return missing.length === 0 ? null : Promise.all(missing).then(() => {});
  }

  /** Detects sequential reads and fetches the following pieces concurrently. */
  #readAhead(from: number, to: number): void {
    const { places } = this.#options;
    const first = places.find(from);
    if (!first) return;
    const reader = this.#readers.find(
      ({ at }) => at === first.position || at === first.position + first.length,
    );
    if (!reader) {
      this.#readers.push({ at: to, fetchedTo: to });
      if (this.#readers.length > READERS_MAX) this.#readers.shift();
      return;
    }
    if (reader.at === to) return;
    reader.at = to;
    if (reader.fetchedTo - to > AHEAD_BYTES / 2) return;
    let next = places.find(Math.max(to, reader.fetchedTo));
    while (next && next.position < to + AHEAD_BYTES) {
      if (!this.#isKnown(next)) this.#fetch(next);
      reader.fetchedTo = next.position + next.length;
      next = places.find(reader.fetchedTo);
    }
  }

  #isKnown({ offset }: PiecePlace): boolean {
    return this.#cache.has(offset) || this.#fetching.has(offset);
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#cache.clear();
    // Wait for pending reads: once closed, the descriptor could be reused for another file.
    Promise.all(this.#fetching.values())
      .then(() => this.#options.file.close())
      .catch(() => {
        // The file was read-only, so nothing is lost.
      });
    this.#options.onClosed(this);
  }

  /** Returns the piece that contains `position`, and the offset within it. */
  #pieceAt(position: number): { readonly bytes: Uint8Array; readonly from: number } {
    if (this.#closed) throw new RaftError("stopped", "the stored state was closed");
    const place = this.#options.places.find(position);
    if (!place) throw new RangeError(`offset ${position} is outside the stored state`);
    const { offset } = place;
    const bytes = this.#cache.get(offset) ?? this.#load(place);
    this.#use(offset, bytes);
    return { bytes, from: position - place.position };
  }

  /** Marks a piece as most recently used. */
  #use(offset: number, bytes: Uint8Array): void {
    this.#cache.delete(offset);
    this.#cache.set(offset, bytes);
  }

  #load({ offset, length }: PiecePlace): Uint8Array {
    const bytes = this.#readNow(offset, length);
    this.#keep(offset, bytes);
    return bytes;
  }

  #keep(offset: number, bytes: Uint8Array): void {
    this.#cache.set(offset, bytes);
    this.#cached += bytes.length;
    for (const [oldest, { length: freed }] of this.#cache) {
      if (this.#cached <= CACHE_BYTES) break;
      this.#cache.delete(oldest);
      this.#cached -= freed;
    }
  }

  #fetch(place: PiecePlace): Promise<void> {
    const { offset } = place;
    const begun = this.#fetching.get(offset);
    if (begun) return begun;
    const fetching = this.#read(place)
      .then((piece) => {
        if (piece && !this.#closed && !this.#cache.has(offset)) this.#keep(offset, piece);
      })
      .catch(() => {
        // A later `read` hits the same error and reports it.
      })
      .finally(() => this.#fetching.delete(offset));
    this.#fetching.set(offset, fetching);
    return fetching;
  }

  async #read({ offset, length }: PiecePlace): Promise<Uint8Array | null> {
    const whole = roomFor(length);
    const got = await readAll(this.#options.file, whole, offset);
    return got < whole.length ? null : checkedPiece(whole, length);
  }

  #readNow(offset: number, length: number): Uint8Array {
    const { file, path, onUnreadable } = this.#options;
    try {
      const whole = roomFor(length);
      const got = file.readNow(whole, offset);
      const piece = got < whole.length ? null : checkedPiece(whole, length);
      if (piece) return piece;
      throw snapshotDamaged(path, offset, "snapshot damaged since it was written");
    } catch (cause) {
      const message = `${path}: offset ${offset}: ${errorCode(cause) ?? cause}`;
      const error = RaftError.is(cause)
        ? cause
        : new RaftError("storage-failed", message, { cause });
      onUnreadable(error);
      throw error;
    }
  }
}

function roomFor(length: number): Uint8Array {
  return new Uint8Array(Buffer.allocUnsafeSlow(PIECE_HEAD + padded(length)).buffer);
}

/** Copies into Node's shared buffer pool. */
function copyOf(bytes: Uint8Array): Uint8Array {
  const copy = Buffer.allocUnsafe(bytes.length);
  copy.set(bytes);
  return new Uint8Array(copy.buffer, copy.byteOffset, copy.length);
}
