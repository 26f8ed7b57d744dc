import type { Bytes, KeyValuePair, LeaseId } from "@flotilla/kv-client";
import { type Key, keyBytes } from "../key-range.js";
import type { Prefetch } from "../turns.js";
import { ByteArena, type Location } from "./byte-arena.js";
import { DiskVersions } from "./disk-versions.js";

const CHUNK_BITS = 14;
const CHUNK_ROWS = 1 << CHUNK_BITS;
const CHUNK_MASK = CHUNK_ROWS - 1;

/** A row of the table: one version of a key, or a tombstone. */
export type Row = number;
export const NO_ROW: Row = -1;

/** Shorter values always stay in memory, because a disk read would cost too much. */
export const STORED_BYTES_MIN = 64;

const EMPTY: Bytes = new Uint8Array(0);

/** The fields of a new row. */
export interface NewVersion {
  /** The index's own string where it has one. */
  key: Key;
  readonly keyBytes: Bytes;
  readonly value: Bytes;
  readonly mod: number;
  /** Index among the changes of its revision. */
  readonly sub: number;
  readonly create: number;
  /** 0 for a deletion (a tombstone). */
  readonly version: number;
  readonly lease: LeaseId;
  /** The row that this one replaces, or NO_ROW. */
  previous: Row;
}

/** A snapshot frame of versions (see `snapshot/format.ts`), with a word view of its buffer. */
export interface LoadedFrame {
  /** The frame's payload. Its offset in the buffer is a multiple of 4. */
  readonly bytes: Bytes;
  readonly words: Int32Array;
  /**
   * The {@link VersionTable.disk} file that keeps large values, or −1, and the payload's offset.
   */
  readonly file: number;
  readonly position: number;
}

/** Eight-byte fields per row. They are adjacent, so reading a row costs one CPU cache line. */
const FIELDS = 6;
const ROW_BYTES = FIELDS * 8;
const MOD = 0;
const CREATE = 1;
const VERSION = 2;
const LEASE = 3;
const LOCATION = 5;
/** Offsets of the four-byte fields, in four-byte words. */
const SUB = 8;
const PREVIOUS = 9;
/** Number of leading words that have the same layout in a snapshot. */
const LOADED_WORDS = 9;

/**
 * The location of a tombstone, which has no value and uses the index's key. Lower ones are on disk.
 */
const NOWHERE: Location = -1;

/** Rows in typed arrays. A version costs 48 bytes plus 8 for its key reference, and no object. */
class Chunk {
  readonly doubles = new Float64Array(CHUNK_ROWS * FIELDS);
  readonly ints = new Int32Array(this.doubles.buffer);
  readonly leases = new BigInt64Array(this.doubles.buffer);
  /** The index's own strings, shared. Undefined for loaded rows whose key is still packed. */
  keys: (Key | undefined)[] = [];
  /** For rows on disk: the total length and the key length. Allocated on first use. */
  lengths: Uint32Array | null = null;
}

/** Every retained version of every key, by row number. Rows are immutable until they are freed. */
export class VersionTable {
  readonly #chunks: Chunk[] = [];
  readonly #free: Row[] = [];
  readonly #arena = new ByteArena();
  readonly disk: DiskVersions = new DiskVersions();
  #rows = 0;
  #bytes = 0;
  #diskBytes = 0;

  /** Rows in use. */
  get size(): number {
    return this.#rows - this.#free.length;
  }

  /** Bytes of keys and values. */
  get bytes(): number {
    return this.#bytes;
  }

  /**
   * Bytes reserved for keys, values and rows, in memory and on disk. Free rows are excluded,
   * because `gather` cannot release them.
   */
  get reservedBytes(): number {
    return this.#arena.reservedBytes + this.#diskBytes + this.size * ROW_BYTES;
  }

  /** The part of `reservedBytes` that is in use. */
  get usedBytes(): number {
    return this.#arena.liveBytes + this.#diskBytes + this.size * ROW_BYTES;
  }

  /** Memory set aside for keys and values. */
  get memoryBytes(): number {
    return this.#arena.reservedBytes;
  }

  get hasSparse(): boolean {
    return this.#arena.hasSparse;
  }

  add(version: NewVersion): Row {
    const row = this.#free.pop() ?? this.#grow();
    const { doubles, ints, leases } = this.#chunks[row >>> CHUNK_BITS]!;
    const at = (row & CHUNK_MASK) * FIELDS;
    doubles[at + MOD] = version.mod;
    doubles[at + CREATE] = version.create;
    doubles[at + VERSION] = version.version;
    doubles[at + LOCATION] = this.#arena.write(row, version.keyBytes, version.value);
    leases[at + LEASE] = version.lease;
    ints[2 * at + SUB] = version.sub;
    ints[2 * at + PREVIOUS] = version.previous;
    this.name(row, version.key);
    this.#bytes += version.keyBytes.length + version.value.length;
    return row;
  }

  /** Adds a tombstone. It takes only 48 bytes, because one command may create millions. */
  addTombstone(key: Key, mod: number, sub: number, previous: Row): Row {
    const row = this.#free.pop() ?? this.#grow();
    const { doubles, ints } = this.#chunks[row >>> CHUNK_BITS]!;
    const at = (row & CHUNK_MASK) * FIELDS;
    doubles[at + MOD] = mod;
    doubles[at + CREATE] = 0;
    doubles[at + VERSION] = 0;
    doubles[at + LOCATION] = NOWHERE;
    doubles[at + LEASE] = 0;
    ints[2 * at + SUB] = sub;
    ints[2 * at + PREVIOUS] = previous;
    this.name(row, key);
    this.#bytes += key.length;
    return row;
  }

  /**
   * Loads the version at `word` of a frame's buffer into a new table, without creating objects. Its
   * key is resolved on demand through `onNameless`.
   */
  load(frame: LoadedFrame, word: number, previous: Row): Row {
    const { words } = frame;
    const row = this.#grow();
    const { doubles, ints } = this.#chunks[row >>> CHUNK_BITS]!;
    const at = (row & CHUNK_MASK) * FIELDS;
    for (let i = 0; i < LOADED_WORDS; i++) ints[2 * at + i] = words[word + i]!;
    ints[2 * at + PREVIOUS] = previous;
    const keyLength = words[word + LOADED_WORDS]!;
    const length = keyLength + words[word + LOADED_WORDS + 1]!;
    doubles[at + LOCATION] =
      doubles[at + VERSION] === 0 ? NOWHERE : this.#loadBytes(frame, word, row, keyLength, length);
    this.#bytes += length;
    return row;
  }

  /** Called when a loaded row's key is needed. It must call `name` for the row. */
  onNameless: (row: Row) => void = () => {};

  /** Sets a row's key to the index's string. */
  name(row: Row, key: Key): void {
    const chunk = this.#chunks[row >>> CHUNK_BITS]!;
    const at = row & CHUNK_MASK;
    // Allocate the whole array: writing past its end would turn it into a slow dictionary.
    if (at > chunk.keys.length) chunk.keys = Object.assign(new Array(CHUNK_ROWS), chunk.keys);
    chunk.keys[at] = key;
  }

  free(row: Row): void {
    // Unpack the row's index leaf before the row is reused for another key.
    this.key(row);
    this.#bytes -= this.length(row);
    this.#freeBytes(row);
    const { doubles, keys } = this.#chunks[row >>> CHUNK_BITS]!;
    doubles[(row & CHUNK_MASK) * FIELDS + LOCATION] = NOWHERE;
    keys[row & CHUNK_MASK] = "";
    this.#free.push(row);
  }

  /** Whether a row holds bytes. False for a tombstone or a freed row. */
  isHeld(row: Row): boolean {
    return this.#location(row) !== NOWHERE;
  }

  isOnDisk(row: Row): boolean {
    return this.#location(row) < NOWHERE;
  }

  /** Points a row to its copy in a file, releasing its memory or its place in an older file. */
  moveToDisk(row: Row, file: number, position: number): void {
    const length = this.length(row);
    const keyLength = this.keyLength(row);
    this.#freeBytes(row);
    const { doubles } = this.#chunks[row >>> CHUNK_BITS]!;
    const location = this.#putOnDisk(row, file, position, keyLength, length);
    doubles[(row & CHUNK_MASK) * FIELDS + LOCATION] = location;
  }

  mod(row: Row): number {
    return this.#double(row, MOD);
  }

  create(row: Row): number {
    return this.#double(row, CREATE);
  }

  version(row: Row): number {
    return this.#double(row, VERSION);
  }

  sub(row: Row): number {
    return this.#int(row, SUB);
  }

  lease(row: Row): LeaseId {
    const { ints, leases } = this.#chunks[row >>> CHUNK_BITS]!;
    const at = (row & CHUNK_MASK) * FIELDS + LEASE;
    // Test the two 32-bit halves, to detect "no lease" without allocating a BigInt.
    if (ints[2 * at] === 0 && ints[2 * at + 1] === 0) return 0n;
    return leases[at]!;
  }

  key(row: Row): Key {
    const { keys } = this.#chunks[row >>> CHUNK_BITS]!;
    const key = keys[row & CHUNK_MASK];
    if (key !== undefined) return key;
    this.onNameless(row);
    return this.#chunks[row >>> CHUNK_BITS]!.keys[row & CHUNK_MASK]!;
  }

  previous(row: Row): Row {
    return this.#int(row, PREVIOUS);
  }

  /** Unlinks a row from its previous version. */
  cutPrevious(row: Row): void {
    const { ints } = this.#chunks[row >>> CHUNK_BITS]!;
    ints[(row & CHUNK_MASK) * FIELDS * 2 + PREVIOUS] = NO_ROW;
  }

  isTombstone(row: Row): boolean {
    return this.version(row) === 0;
  }

  keyBytes(row: Row): Bytes {
    const location = this.#location(row);
    if (location > NOWHERE) return this.#arena.key(location);
    if (location === NOWHERE || this.#isNamed(row)) return keyBytes(this.key(row));
    return this.disk.read(location, 0, this.keyLength(row));
  }

  keyLength(row: Row): number {
    const location = this.#location(row);
    if (location > NOWHERE) return this.#arena.keyLength(location);
    if (location === NOWHERE) return this.key(row).length;
    return this.#chunks[row >>> CHUNK_BITS]!.lengths![2 * (row & CHUNK_MASK) + 1]!;
  }

  /** Bytes of key and value. */
  length(row: Row): number {
    const location = this.#location(row);
    if (location > NOWHERE) return this.#arena.length(location);
    if (location === NOWHERE) return this.key(row).length;
    return this.#chunks[row >>> CHUNK_BITS]!.lengths![2 * (row & CHUNK_MASK)]!;
  }

  value(row: Row): Bytes {
    const location = this.#location(row);
    if (location >= 0) return this.#arena.value(location);
    if (location === NOWHERE) return EMPTY;
    return this.disk.read(location, this.keyLength(row), this.length(row));
  }

  /** Key and value side by side. */
  keyAndValue(row: Row): Bytes {
    const location = this.#location(row);
    if (location >= 0) return this.#arena.keyAndValue(location);
    if (location === NOWHERE) return keyBytes(this.key(row));
    return this.disk.read(location, 0, this.length(row));
  }

  /** Returns a row as an API pair. The key and value are views of the store's memory. */
  pair(row: Row, keysOnly = false): KeyValuePair {
    const { doubles } = this.#chunks[row >>> CHUNK_BITS]!;
    const at = (row & CHUNK_MASK) * FIELDS;
    return {
      key: this.keyBytes(row),
      value: keysOnly ? EMPTY : this.value(row),
      createRevision: doubles[at + CREATE]!,
      modRevision: doubles[at + MOD]!,
      version: doubles[at + VERSION]!,
      lease: this.lease(row),
    };
  }

  /** Returns a prefetch for those rows that are on disk. With `keysOnly`, it covers only keys. */
  ahead(rows: readonly Row[], keysOnly = false): Prefetch | undefined {
    if (this.disk.isEmpty) return undefined;
    const onDisk = rows.filter((row) => this.isOnDisk(row));
    if (onDisk.length === 0) return undefined;
    return () => {
      const waits = onDisk
        .map((row) => this.#prefetch(row, keysOnly))
        .filter((wait) => wait !== null);
      return waits.length === 0 ? null : Promise.all(waits).then(() => {});
    };
  }

  #prefetch(row: Row, keysOnly: boolean): Promise<void> | null {
    if (keysOnly && this.#isNamed(row)) return null;
    const length = keysOnly ? this.keyLength(row) : this.length(row);
    return this.disk.prefetch(this.#location(row), 0, length);
  }

  /** Signals the end of loading. */
  settle(): void {
    this.#arena.settle();
  }

  /** Marks more slabs for `evacuate` than it would take by default. */
  gather(): void {
    this.#arena.gather();
  }

  /** Moves the live records out of one sparse slab. */
  evacuate(): void {
    this.#arena.evacuate(
      (row) => this.#location(row),
      (row, location) => {
        const { doubles } = this.#chunks[row >>> CHUNK_BITS]!;
        doubles[(row & CHUNK_MASK) * FIELDS + LOCATION] = location;
      },
    );
  }

  /** Large values stay in their file if there is one, or else in the buffer they were read into. */
  #loadBytes(
    { bytes, words, file, position }: LoadedFrame,
    word: number,
    row: Row,
    keyLength: number,
    length: number,
  ): Location {
    const start = (word + LOADED_WORDS + 2) * 4 - bytes.byteOffset;
    if (file >= 0 && length - keyLength >= STORED_BYTES_MIN) {
      return this.#putOnDisk(row, file, position + start, keyLength, length);
    }
    // Read buffers are reused once values stay in the file, so they cannot be adopted then.
    const adopted = file >= 0 ? null : this.#arena.adopt(row, words, word + LOADED_WORDS - 1);
    if (adopted !== null) return adopted;
    const valueAt = start + keyLength;
    const value = bytes.subarray(valueAt, start + length);
    return this.#arena.write(row, bytes.subarray(start, valueAt), value);
  }

  #putOnDisk(
    row: Row,
    file: number,
    position: number,
    keyLength: number,
    length: number,
  ): Location {
    const chunk = this.#chunks[row >>> CHUNK_BITS]!;
    chunk.lengths ??= new Uint32Array(2 * CHUNK_ROWS);
    const at = 2 * (row & CHUNK_MASK);
    chunk.lengths[at] = length;
    chunk.lengths[at + 1] = keyLength;
    this.#diskBytes += length;
    return this.disk.put(file, position);
  }

  #freeBytes(row: Row): void {
    const location = this.#location(row);
    if (location === NOWHERE) return;
    if (location > NOWHERE) {
      this.#arena.free(location);
      return;
    }
    this.#diskBytes -= this.length(row);
    this.disk.free(location);
  }

  /** Whether the row's key is available as a string. */
  #isNamed(row: Row): boolean {
    return this.#chunks[row >>> CHUNK_BITS]!.keys[row & CHUNK_MASK] !== undefined;
  }

  #location(row: Row): Location {
    return this.#double(row, LOCATION);
  }

  #double(row: Row, field: number): number {
    return this.#chunks[row >>> CHUNK_BITS]!.doubles[(row & CHUNK_MASK) * FIELDS + field]!;
  }

  #int(row: Row, field: number): number {
    return this.#chunks[row >>> CHUNK_BITS]!.ints[(row & CHUNK_MASK) * FIELDS * 2 + field]!;
  }

  #grow(): Row {
    if (this.#rows % CHUNK_ROWS === 0) this.#chunks.push(new Chunk());
    return this.#rows++;
  }
}
