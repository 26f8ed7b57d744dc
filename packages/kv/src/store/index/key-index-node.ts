import type { Key } from "../key-range.js";
import type { Row } from "../versions/version-table.js";
import type { KeyEntries, PackedKeys } from "./packed-keys.js";

/** Maximum entries of a leaf, and maximum children of an inner node. */
export const NODE_MAX = 64;

/** Bytes of a row's key and value. */
export type SizeOf = (row: Row) => number;

const NOTHING: KeyEntries = { keys: [], rows: [] };

/** A sorted run of keys and their entries. Keys from a snapshot stay packed until first use. */
export class LeafNode {
  parent: InnerNode | null = null;
  next: LeafNode | null = null;
  previous: LeafNode | null = null;
  #packed: PackedKeys | null = null;
  #keys: Key[];
  #rows: number[];
  /** Keys that are not deleted. */
  live = 0;
  /** Total size of the live keys and their values. */
  bytes = 0;

  constructor(keys: Key[], rows: number[]) {
    this.#keys = keys;
    this.#rows = rows;
  }

  /** Creates a leaf from loaded keys, given the number of live keys and their size with values. */
  static of(packed: PackedKeys, live: number, bytes: number): LeafNode {
    const leaf = new LeafNode(NOTHING.keys, NOTHING.rows);
    leaf.#packed = packed;
    leaf.live = live;
    leaf.bytes = bytes;
    return leaf;
  }

  get keys(): Key[] {
    if (this.#packed !== null) this.unpack();
    return this.#keys;
  }

  /** The newest row of each key; `~row` when that is a deletion. */
  get rows(): number[] {
    if (this.#packed !== null) this.unpack();
    return this.#rows;
  }

  /** Returns keys and rows for a one-time scan, leaving a packed leaf packed. */
  peek(): KeyEntries {
    return this.#packed === null ? this : this.#packed.read(false);
  }

  /** Empties the leaf after its keys have moved to another. */
  clear(): void {
    this.#keys = [];
    this.#rows = [];
  }

  /** Converts packed keys to strings, which the rows then share. */
  unpack(): void {
    if (this.#packed === null) return;
    const { keys, rows } = this.#packed.read(true);
    this.#packed = null;
    this.#keys = keys;
    this.#rows = rows;
  }

  /** Recomputes `live` and `bytes`. */
  count(sizeOf: SizeOf): void {
    this.live = 0;
    this.bytes = 0;
    for (const row of this.rows) {
      if (row < 0) continue;
      this.live++;
      this.bytes += sizeOf(row);
    }
  }

  /** Returns the index of the first key that is ≥ `key`. */
  lowerBound(key: Key): number {
    return lowerBound(this.keys, key);
  }
}

/** Returns the index of the first key that is ≥ `key`. */
export function lowerBound(keys: readonly Key[], key: Key): number {
  let low = 0;
  let high = keys.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (keys[middle]! < key) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Children in order; `bounds[i]` is above every key of child i and not above any of child i + 1. */
export class InnerNode {
  parent: InnerNode | null = null;
  children: TreeNode[];
  bounds: Key[];
  live = 0;
  bytes = 0;

  constructor(children: TreeNode[], bounds: Key[]) {
    this.children = children;
    this.bounds = bounds;
    this.adopt();
  }

  /** Makes itself the parent of its children and counts them again. */
  adopt(): void {
    this.live = 0;
    this.bytes = 0;
    for (const child of this.children) {
      child.parent = this;
      this.live += child.live;
      this.bytes += child.bytes;
    }
  }

  /** Returns the index of the child that covers `key`. */
  childFor(key: Key): number {
    const { bounds } = this;
    let low = 0;
    let high = bounds.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (bounds[middle]! <= key) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

export type TreeNode = LeafNode | InnerNode;

/** True when an index entry is of a key that is not deleted. */
export function isLive(entry: number): boolean {
  return entry >= 0;
}

/** The row of an index entry, deleted or not. */
export function rowOf(entry: number): Row {
  return entry >= 0 ? entry : ~entry;
}
