import { type Key, toKey } from "../key-range.js";
import type { Row, VersionTable } from "../versions/version-table.js";

/** Size of each block that keys are packed into. */
const BLOCK_BYTES = 1024 * 1024;
/** Two lengths of up to five bytes. */
const LENGTHS_BYTES_MAX = 10;

/** A run of keys and their index entries. */
export interface KeyEntries {
  readonly keys: Key[];
  /** The newest row of each key; `~row` when that is a deletion. */
  readonly rows: number[];
}

/** Scratch buffer for decoding a key. It grows to the longest key seen. */
let whole = new Uint8Array(256);

/**
 * The prefix-compressed keys of consecutive rows, as loaded from a snapshot. Each row stores the
 * length shared with the previous key, the suffix length and the suffix. An empty suffix means
 * another version of the same key.
 *
 * Ten million keys take about 100 MB this way, with no object per key. As strings they take 600 MB
 * of JS heap and seconds to create, so strings are created only on demand.
 */
export class PackedKeys {
  readonly firstRow: Row;
  readonly endRow: Row;
  readonly #table: VersionTable;
  readonly #bytes: Uint8Array;
  readonly #start: number;

  constructor(table: VersionTable, bytes: Uint8Array, start: number, firstRow: Row, endRow: Row) {
    this.#table = table;
    this.#bytes = bytes;
    this.#start = start;
    this.firstRow = firstRow;
    this.endRow = endRow;
  }

  /** Decodes the keys. With `isKept`, the table's rows share the strings from then on. */
  read(isKept: boolean): KeyEntries {
    const bytes = this.#bytes;
    const table = this.#table;
    const keys: Key[] = [];
    const rows: number[] = [];
    let at = this.#start;
    const length = (): number => {
      let value = 0;
      for (let shift = 0; ; shift += 7) {
        const byte = bytes[at++]!;
        value |= (byte & 127) << shift;
        if (byte < 128) return value;
      }
    };
    let key: Key = "";
    for (let row = this.firstRow; row < this.endRow; row++) {
      const shared = length();
      const own = length();
      if (own > 0) {
        reserve(shared + own, shared);
        for (let i = 0; i < own; i++) whole[shared + i] = bytes[at + i]!;
        at += own;
        key = toKey(whole.subarray(0, shared + own));
        keys.push(key);
      }
      if (isKept) table.name(row, key);
      rows[keys.length - 1] = table.isTombstone(row) ? ~row : row;
    }
    return { keys, rows };
  }
}

/** Packs sorted keys into runs. */
export class KeyPacker {
  readonly #table: VersionTable;
  #bytes: Uint8Array = new Uint8Array(BLOCK_BYTES);
  #start = 0;
  #at = 0;

  constructor(table: VersionTable) {
    this.#table = table;
  }

  /**
   * Adds the next row's key, `from[start, end)`. Its first `shared` bytes match the previous key in
   * this run.
   */
  add(from: Uint8Array, start: number, end: number, shared: number): void {
    const own = end - start - shared;
    if (this.#at + LENGTHS_BYTES_MAX + own > this.#bytes.length) this.#move(own);
    this.#length(shared);
    this.#length(own);
    const bytes = this.#bytes;
    let at = this.#at;
    for (let i = start + shared; i < end; i++) bytes[at++] = from[i]!;
    this.#at = at;
  }

  /** Ends a run. */
  end(firstRow: Row, endRow: Row): PackedKeys {
    const packed = new PackedKeys(this.#table, this.#bytes, this.#start, firstRow, endRow);
    this.#start = this.#at;
    return packed;
  }

  #length(value: number): void {
    let rest = value;
    for (; rest >= 128; rest >>>= 7) this.#bytes[this.#at++] = (rest & 127) | 128;
    this.#bytes[this.#at++] = rest;
  }

  /** Moves the current run to a new block with room for `own` more bytes. Runs are contiguous. */
  #move(own: number): void {
    const run = this.#bytes.subarray(this.#start, this.#at);
    const needed = run.length + LENGTHS_BYTES_MAX + own;
    this.#bytes = new Uint8Array(Math.max(BLOCK_BYTES, 2 * needed));
    this.#bytes.set(run);
    this.#start = 0;
    this.#at = run.length;
  }
}

/** Grows the scratch buffer to at least `length` bytes, preserving the first `kept`. */
function reserve(length: number, kept: number): void {
  if (length <= whole.length) return;
  const longer = new Uint8Array(2 * length);
  longer.set(whole.subarray(0, kept));
  whole = longer;
}
