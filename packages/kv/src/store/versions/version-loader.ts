import { LeafNode, NODE_MAX } from "../index/key-index-node.js";
import { KeyPacker } from "../index/packed-keys.js";
import { type Key, toKey } from "../key-range.js";
import type { Keyspace } from "../keyspace.js";
import { corrupt, type Frame, VERSION_HEAD, versionSize } from "../snapshot/format.js";
import { type LoadedFrame, NO_ROW, type Row } from "./version-table.js";

/** Word offset of the key and value lengths in a version record. */
const LENGTHS = 9;

/** A key's position in the buffer that it was read from. */
interface KeyPlace {
  readonly bytes: Uint8Array;
  readonly words: Int32Array;
  /** A multiple of 4. */
  readonly start: number;
  readonly end: number;
}

const NO_KEY: KeyPlace = { bytes: new Uint8Array(0), words: new Int32Array(0), start: 0, end: 0 };

/**
 * Loads a snapshot's versions into an empty keyspace. They arrive in key order, so the index is
 * built bottom-up, without searching and without an object per key.
 */
export class VersionLoader {
  readonly #keyspace: Keyspace;
  readonly #packer: KeyPacker;
  readonly #leaves: LeafNode[] = [];
  readonly #firstRows: Row[] = [];
  /** The first key of each leaf but the first. */
  readonly #bounds: Key[] = [];
  #size = 0;
  /** The previous version's key, and its newest row so far. */
  #key = NO_KEY;
  #newest: Row = NO_ROW;
  /** Counts for the leaf that is being filled. */
  #keys = 0;
  #live = 0;
  #bytes = 0;

  constructor(keyspace: Keyspace) {
    this.#keyspace = keyspace;
    this.#packer = new KeyPacker(keyspace.table);
  }

  /**
   * Loads a frame of versions. Large ones stay in `file` unless it is −1. Throws KvError `corrupt`.
   */
  add({ payload, position }: Pick<Frame, "payload" | "position">, file: number): void {
    // The payload may be unaligned, depending on how the stream was chunked.
    const bytes = payload.byteOffset % 4 === 0 ? payload : Uint8Array.from(payload);
    const all = new Uint8Array(bytes.buffer);
    const words = new Int32Array(bytes.buffer, 0, bytes.buffer.byteLength >>> 2);
    const frame = { bytes, words, file, position };
    const end = bytes.byteOffset + bytes.length;
    for (let at = bytes.byteOffset; at < end;) {
      if (at + VERSION_HEAD > end) throw corrupt("truncated key version");
      const start = at + VERSION_HEAD;
      const keyLength = words[(at >>> 2) + LENGTHS]!;
      const valueLength = words[(at >>> 2) + LENGTHS + 1]!;
      const isInside = keyLength > 0 && valueLength >= 0 && start + keyLength + valueLength <= end;
      if (!isInside) throw corrupt("a version is longer than its frame, or has no key");
      this.#addVersion(frame, at >>> 2, { bytes: all, words, start, end: start + keyLength });
      at += versionSize(keyLength + valueLength);
    }
    // Copy the last key, because the buffer may be reused for the next frame.
    const { start, end: keyEnd } = this.#key;
    const copy = new Uint8Array((keyEnd - start + 3) & ~3);
    copy.set(this.#key.bytes.subarray(start, keyEnd));
    this.#key = {
      bytes: copy,
      words: new Int32Array(copy.buffer),
      start: 0,
      end: keyEnd - start,
    };
  }

  /** Builds the index after the last frame. */
  finish(): void {
    const { index, table } = this.#keyspace;
    if (this.#newest !== NO_ROW) {
      this.#endKey();
      this.#endLeaf(table.size);
    }
    index.build(this.#leaves, this.#bounds, this.#size);
    const [leaves, firstRows] = [this.#leaves, Int32Array.from(this.#firstRows)];
    table.onNameless = (row) => leaves[lastUpTo(firstRows, row)]?.unpack();
    table.settle();
  }

  #addVersion(frame: LoadedFrame, word: number, key: KeyPlace): void {
    const { table } = this.#keyspace;
    let shared = sharedBytes(this.#key, key);
    const length = key.end - key.start;
    const isSame = shared === length && length === this.#key.end - this.#key.start;
    if (!isSame) {
      if (!isAfter(this.#key, key, shared)) throw corrupt("its keys are out of order");
      if (this.#newest !== NO_ROW) this.#endKey();
      if (this.#keys === NODE_MAX) {
        this.#endLeaf(table.size);
        this.#bounds.push(toKey(key.bytes.subarray(key.start, key.end)));
      }
      if (this.#keys++ === 0) {
        this.#firstRows.push(table.size);
        shared = 0;
      }
    }
    this.#packer.add(key.bytes, key.start, key.end, shared);
    this.#newest = table.load(frame, word, isSame ? this.#newest : NO_ROW);
    this.#key = key;
  }

  /** Completes the current key once its newest version is known. */
  #endKey(): void {
    const { table, leases } = this.#keyspace;
    const row = this.#newest;
    this.#size++;
    if (table.isTombstone(row)) return;
    this.#live++;
    this.#bytes += table.length(row);
    const lease = table.lease(row);
    if (lease === 0n) return;
    const { bytes, start, end } = this.#key;
    leases.attach(lease, toKey(bytes.subarray(start, end)));
  }

  #endLeaf(endRow: Row): void {
    const packed = this.#packer.end(this.#firstRows.at(-1)!, endRow);
    this.#leaves.push(LeafNode.of(packed, this.#live, this.#bytes));
    this.#keys = 0;
    this.#live = 0;
    this.#bytes = 0;
  }
}

/** Returns the length of two keys' common prefix, comparing four bytes at a time if possible. */
function sharedBytes(one: KeyPlace, other: KeyPlace): number {
  const shorter = Math.min(one.end - one.start, other.end - other.start);
  const [oneWord, otherWord] = [one.start >>> 2, other.start >>> 2];
  let word = 0;
  while (word < shorter >>> 2 && one.words[oneWord + word] === other.words[otherWord + word])
    word++;
  let shared = word * 4;
  while (shared < shorter && one.bytes[one.start + shared] === other.bytes[other.start + shared]) {
    shared++;
  }
  return shared;
}

/** Whether `key` sorts after `before`, given the length of their common prefix. */
function isAfter(before: KeyPlace, key: KeyPlace, shared: number): boolean {
  if (shared === before.end - before.start) return true;
  if (shared === key.end - key.start) return false;
  return key.bytes[key.start + shared]! > before.bytes[before.start + shared]!;
}

/** Returns the index of the last number that is ≤ `row`. */
function lastUpTo(sorted: Int32Array, row: Row): number {
  let [low, high] = [0, sorted.length];
  while (high - low > 1) {
    const middle = (low + high) >>> 1;
    if (sorted[middle]! <= row) low = middle;
    else high = middle;
  }
  return low;
}
