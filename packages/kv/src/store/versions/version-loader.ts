import { LeafNode, NODE_MAX } from "../index/key-index-node.js";
import { KeyPacker } from "../index/packed-keys.js";
import { type Key, toKey } from "../key-range.js";
import type { Keyspace } from "../keyspace.js";
import { corrupt, type Frame, VERSION_HEAD, versionSize } from "../snapshot/format.js";
import { type LoadedFrame, NO_ROW, type Row } from "./version-table.js";

/** Where a version has the lengths of its key and value, in words. */
const LENGTHS = 9;

/** A key where it was read. */
interface KeyPlace {
  readonly bytes: Uint8Array;
  readonly words: Int32Array;
  /** A multiple of 4. */
  readonly start: number;
  readonly end: number;
}

const NO_KEY: KeyPlace = { bytes: new Uint8Array(0), words: new Int32Array(0), start: 0, end: 0 };

/**
 * Fills an empty keyspace with the versions of a snapshot: they come in order of keys, so that the index is
 * built from its leaves up, without looking for a place, and no key becomes an object.
 */
export class VersionLoader {
  readonly #keyspace: Keyspace;
  readonly #packer: KeyPacker;
  readonly #leaves: LeafNode[] = [];
  readonly #firstRows: Row[] = [];
  /** The first key of each leaf but the first. */
  readonly #bounds: Key[] = [];
  #size = 0;
  /** The key of the version before, and its newest row so far. */
  #key = NO_KEY;
  #newest: Row = NO_ROW;
  /** Of the leaf that is being filled. */
  #keys = 0;
  #live = 0;
  #bytes = 0;

  constructor(keyspace: Keyspace) {
    this.#keyspace = keyspace;
    this.#packer = new KeyPacker(keyspace.table);
  }

  /** Takes a frame of versions; `file` is where large ones are left, or −1. Throws KvError `corrupt`. */
  add({ payload, position }: Pick<Frame, "payload" | "position">, file: number): void {
    // Streams that were cut anywhere may have it at an odd place.
    const bytes = payload.byteOffset % 4 === 0 ? payload : Uint8Array.from(payload);
    const all = new Uint8Array(bytes.buffer);
    const words = new Int32Array(bytes.buffer, 0, bytes.buffer.byteLength >>> 2);
    const frame = { bytes, words, file, position };
    const end = bytes.byteOffset + bytes.length;
    for (let at = bytes.byteOffset; at < end; ) {
      if (at + VERSION_HEAD > end) throw corrupt("truncated key version");
      const start = at + VERSION_HEAD;
      const keyLength = words[(at >>> 2) + LENGTHS]!;
      const valueLength = words[(at >>> 2) + LENGTHS + 1]!;
      const isInside = keyLength > 0 && valueLength >= 0 && start + keyLength + valueLength <= end;
      if (!isInside) throw corrupt("a version is longer than its frame, or has no key");
      this.#addVersion(frame, at >>> 2, { bytes: all, words, start, end: start + keyLength });
      at += versionSize(keyLength + valueLength);
    }
    // The memory may be used again for the next one.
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

  /** There are no more: the index is there now. */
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

  /** The newest version of the key is known. */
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

/** How many bytes two keys begin with that are the same: four at a time where there are so many. */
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

/** True where `key`, which shares so many bytes with the one before, comes after it. */
function isAfter(before: KeyPlace, key: KeyPlace, shared: number): boolean {
  if (shared === before.end - before.start) return true;
  if (shared === key.end - key.start) return false;
  return key.bytes[key.start + shared]! > before.bytes[before.start + shared]!;
}

/** Place of the last number that is not above `row`. */
function lastUpTo(sorted: Int32Array, row: Row): number {
  let [low, high] = [0, sorted.length];
  while (high - low > 1) {
    const middle = (low + high) >>> 1;
    if (sorted[middle]! <= row) low = middle;
    else high = middle;
  }
  return low;
}
