import type { Key, KeyRange } from "../key-range.js";
import type { Row } from "../versions/version-table.js";
import {
  InnerNode,
  LeafNode,
  lowerBound,
  NODE_MAX,
  type SizeOf,
  type TreeNode,
} from "./key-index-node.js";

/** A node with fewer entries merges with a neighbour, if together they fill at most ¾ of a node. */
const JOIN_BELOW = NODE_MAX / 4;
const JOINED_MAX = (NODE_MAX * 3) / 4;

/**
 * A B+ tree from each key to its newest row. Nodes track the number and size of the live keys below
 * them, so measuring a range and finding the nth key take O(log n). Deleted keys remain, uncounted,
 * until compaction removes them.
 *
 * An entry is a row number, or `~row` if the newest row is a tombstone (`isLive`, `rowOf`).
 */
export class KeyIndex {
  #root: TreeNode = new LeafNode([], []);
  #size = 0;
  /** The position found by the last `seek`, used by `place` and `remove`. */
  #leaf: LeafNode = this.#root as LeafNode;
  #at = 0;
  #found = false;
  #searchKey: Key = "";
  readonly #sizeOf: SizeOf;

  constructor(sizeOf: SizeOf) {
    this.#sizeOf = sizeOf;
  }

  /** Bulk-loads sorted leaves into an empty index. `bounds[i]` is the first key of leaf i + 1. */
  build(leaves: readonly LeafNode[], bounds: readonly Key[], size: number): void {
    for (const [at, leaf] of leaves.entries()) {
      leaf.previous = leaves[at - 1] ?? null;
      leaf.next = leaves[at + 1] ?? null;
    }
    let nodes: readonly TreeNode[] = leaves;
    let between = bounds;
    while (nodes.length > 1) {
      const above: InnerNode[] = [];
      const aboveBounds: Key[] = [];
      for (let from = 0; from < nodes.length; from += NODE_MAX) {
        const end = from + NODE_MAX;
        above.push(new InnerNode(nodes.slice(from, end), between.slice(from, end - 1)));
        if (end < nodes.length) aboveBounds.push(between[end - 1]!);
      }
      nodes = above;
      between = aboveBounds;
    }
    this.#root = nodes[0] ?? this.#root;
    this.#leaf = this.#lastLeaf();
    this.#size = size;
  }

  /** Number of keys, including deleted ones. */
  get size(): number {
    return this.#size;
  }

  /** Number of keys that are not deleted. */
  get live(): number {
    return this.#root.live;
  }

  /** The entry of a key. */
  get(key: Key): number | undefined {
    const leaf = this.#leafFor(key);
    const at = leaf.lowerBound(key);
    return leaf.keys[at] === key ? leaf.rows[at] : undefined;
  }

  /** Like `get`, but remembers the position for a following `place` or `remove`. */
  seek(key: Key): number | undefined {
    if (!this.#isBehindLast(key)) this.#leaf = this.#leafFor(key);
    this.#at = this.#leaf.lowerBound(key);
    this.#found = this.#leaf.keys[this.#at] === key;
    this.#searchKey = this.#found ? this.#leaf.keys[this.#at]! : key;
    return this.#found ? this.#leaf.rows[this.#at] : undefined;
  }

  /** The index's string for the key of the last `seek`. Sharing it avoids a second copy. */
  get searchKey(): Key {
    return this.#searchKey;
  }

  /** Sets the entry for the key of the last `seek`. */
  place(entry: number): void {
    const leaf = this.#leaf;
    if (this.#found) {
      const before = leaf.rows[this.#at]!;
      const keys = Number(entry >= 0) - Number(before >= 0);
      const bytes = this.#liveSize(entry) - this.#liveSize(before);
      leaf.rows[this.#at] = entry;
      if (keys !== 0 || bytes !== 0) count(leaf, keys, bytes);
      return;
    }
    this.#size++;
    if (leaf.keys.length >= NODE_MAX && this.#at === leaf.keys.length && leaf.next === null) {
      this.#append(leaf, entry);
      return;
    }
    leaf.keys.splice(this.#at, 0, this.#searchKey);
    leaf.rows.splice(this.#at, 0, entry);
    if (entry >= 0) count(leaf, 1, this.#sizeOf(entry));
    if (leaf.keys.length > NODE_MAX) this.#splitLeaf(leaf);
  }

  /** Removes the key of the last `seek`, which must have been found. */
  remove(): void {
    const leaf = this.#leaf;
    const entry = leaf.rows[this.#at]!;
    leaf.keys.splice(this.#at, 1);
    leaf.rows.splice(this.#at, 1);
    this.#size--;
    if (entry >= 0) count(leaf, -1, -this.#sizeOf(entry));
    if (leaf.keys.length < JOIN_BELOW) this.#shrinkLeaf(leaf);
  }

  /**
   * Calls `visit` for each key of the range in order, until it returns false. `onlyLive` skips
   * leaves that have only deleted keys, but not individual deleted keys.
   */
  scan(
    range: KeyRange,
    visit: (entry: number, key: Key) => boolean,
    onlyLive: boolean = false,
  ): void {
    const { from, to } = range;
    let leaf: LeafNode | null = this.#leafFor(from);
    let at = leaf.lowerBound(from);
    while (leaf !== null) {
      const { keys, rows } = leaf;
      if (onlyLive && leaf.live === 0 && (to === null || keys[0]! < to)) at = keys.length;
      for (; at < keys.length; at++) {
        const key = keys[at]!;
        if (to !== null && key >= to) return;
        if (!visit(rows[at]!, key)) return;
      }
      leaf = leaf.next;
      at = 0;
    }
  }

  /** Like `scan` over all keys from `from`, for one-time traversals: packed leaves stay packed. */
  pass(from: Key, visit: (entry: number, key: Key) => boolean): void {
    let leaf: LeafNode | null = this.#leafFor(from);
    let at = -1;
    for (; leaf !== null; leaf = leaf.next) {
      const { keys, rows } = leaf.peek();
      at = at < 0 ? lowerBound(keys, from) : 0;
      for (; at < keys.length; at++) if (!visit(rows[at]!, keys[at]!)) return;
    }
  }

  /** Like `scan`, in descending key order. */
  scanBack(range: KeyRange, visit: (entry: number, key: Key) => boolean): void {
    const { from, to } = range;
    let leaf: LeafNode | null = to === null ? this.#lastLeaf() : this.#leafFor(to);
    let at = (to === null ? leaf.keys.length : leaf.lowerBound(to)) - 1;
    while (leaf !== null) {
      const { keys, rows } = leaf;
      for (; at >= 0; at--) {
        const key = keys[at]!;
        if (key < from) return;
        if (!visit(rows[at]!, key)) return;
      }
      leaf = leaf.previous;
      at = (leaf?.keys.length ?? 0) - 1;
    }
  }

  /**
   * Marks every live key of the range as deleted, with the row that `deleted` returns. It works per
   * leaf, because there may be millions. Returns the number of keys.
   */
  deleteLive(range: KeyRange, deleted: (row: Row, key: Key) => Row): number {
    const { from, to } = range;
    let leaf: LeafNode | null = this.#leafFor(from);
    let at = leaf.lowerBound(from);
    let total = 0;
    for (; leaf !== null; leaf = leaf.next, at = 0) {
      const { keys, rows } = leaf;
      const end = to === null ? keys.length : leaf.lowerBound(to);
      const all = at === 0 && end === keys.length;
      let gone = 0;
      let bytes = all ? leaf.bytes : 0;
      for (; at < end; at++) {
        const row = rows[at]!;
        if (row < 0) continue;
        if (!all) bytes += this.#sizeOf(row);
        rows[at] = ~deleted(row, keys[at]!);
        gone++;
      }
      if (gone > 0) count(leaf, -gone, -bytes);
      total += gone;
      if (end < keys.length) break;
    }
    return total;
  }

  /** Live keys of the interval, in O(log n). */
  countLive(range: KeyRange): number {
    const upper = range.to === null ? this.live : this.#rank(range.to);
    return Math.max(0, upper - this.#rank(range.from));
  }

  /** Bytes of the live keys of the interval with their values, in O(log n). */
  liveBytes(range: KeyRange): number {
    const upper = range.to === null ? this.#root.bytes : this.#bytesBefore(range.to);
    return Math.max(0, upper - this.#bytesBefore(range.from));
  }

  /** The live key with `offset` live keys before it, in O(log n). */
  liveAt(offset: number): Key | undefined {
    if (offset < 0 || offset >= this.live) return undefined;
    let node = this.#root;
    let left = offset;
    while (node instanceof InnerNode) {
      let child = 0;
      while (left >= node.children[child]!.live) left -= node.children[child++]!.live;
      node = node.children[child]!;
    }
    return node.keys.find((_, at) => (node as LeafNode).rows[at]! >= 0 && left-- === 0);
  }

  /** Fast path for keys inserted in order, as from a snapshot: they need no tree descent. */
  #isBehindLast(key: Key): boolean {
    const { keys, next } = this.#leaf;
    return next === null && keys.length > 0 && key > keys[keys.length - 1]!;
  }

  /** Live keys before `key`. */
  #rank(key: Key): number {
    let node = this.#root;
    let rank = 0;
    while (node instanceof InnerNode) {
      const child = node.childFor(key);
      for (let i = 0; i < child; i++) rank += node.children[i]!.live;
      node = node.children[child]!;
    }
    const at = node.lowerBound(key);
    for (let i = 0; i < at; i++) if (node.rows[i]! >= 0) rank++;
    return rank;
  }

  #bytesBefore(key: Key): number {
    let node = this.#root;
    let bytes = 0;
    while (node instanceof InnerNode) {
      const child = node.childFor(key);
      for (let i = 0; i < child; i++) bytes += node.children[i]!.bytes;
      node = node.children[child]!;
    }
    const at = node.lowerBound(key);
    for (let i = 0; i < at; i++) bytes += this.#liveSize(node.rows[i]!);
    return bytes;
  }

  #liveSize(entry: number): number {
    return entry >= 0 ? this.#sizeOf(entry) : 0;
  }

  #leafFor(key: Key): LeafNode {
    let node = this.#root;
    while (node instanceof InnerNode) node = node.children[node.childFor(key)]!;
    return node;
  }

  #lastLeaf(): LeafNode {
    let node = this.#root;
    while (node instanceof InnerNode) node = node.children.at(-1)!;
    return node;
  }

  /**
   * Starts a new last leaf, so that sequential inserts leave full leaves instead of half-full ones.
   */
  #append(leaf: LeafNode, entry: number): void {
    const right = new LeafNode([this.#searchKey], [entry]);
    this.#addLeafAfter(leaf, right);
    if (entry >= 0) count(right, 1, this.#sizeOf(entry));
  }

  #splitLeaf(leaf: LeafNode): void {
    const half = leaf.keys.length >>> 1;
    const right = new LeafNode(leaf.keys.splice(half), leaf.rows.splice(half));
    right.count(this.#sizeOf);
    leaf.live -= right.live;
    leaf.bytes -= right.bytes;
    this.#addLeafAfter(leaf, right);
  }

  #addLeafAfter(leaf: LeafNode, right: LeafNode): void {
    right.next = leaf.next;
    right.previous = leaf;
    if (leaf.next !== null) leaf.next.previous = right;
    leaf.next = right;
    this.#addAfter(leaf, right, right.keys[0]!);
  }

  /** Inserts `right` after `left`. The ancestors' counts do not change. */
  #addAfter(left: TreeNode, right: TreeNode, bound: Key): void {
    const { parent } = left;
    if (parent === null) {
      this.#root = new InnerNode([left, right], [bound]);
      return;
    }
    const at = parent.children.indexOf(left);
    parent.children.splice(at + 1, 0, right);
    parent.bounds.splice(at, 0, bound);
    right.parent = parent;
    if (parent.children.length > NODE_MAX) this.#splitInner(parent);
  }

  #splitInner(node: InnerNode): void {
    const half = node.children.length >>> 1;
    const bounds = node.bounds.splice(half);
    const children = node.children.splice(half);
    const bound = node.bounds.pop()!;
    const right = new InnerNode(children, bounds);
    node.live -= right.live;
    node.bytes -= right.bytes;
    this.#addAfter(node, right, bound);
  }

  #shrinkLeaf(leaf: LeafNode): void {
    const { parent } = leaf;
    if (parent === null) return;
    const at = parent.children.indexOf(leaf);
    if (leaf.keys.length === 0) {
      unlink(leaf);
      this.#dropChild(parent, at);
      return;
    }
    const first = at + 1 < parent.children.length ? at : at - 1;
    const left = parent.children[first] as LeafNode | undefined;
    const right = parent.children[first + 1] as LeafNode | undefined;
    if (left === undefined || right === undefined) return;
    if (left.keys.length + right.keys.length > JOINED_MAX) return;
    left.keys.push(...right.keys);
    left.rows.push(...right.rows);
    left.live += right.live;
    left.bytes += right.bytes;
    right.clear();
    unlink(right);
    this.#dropChild(parent, first + 1);
  }

  #dropChild(node: InnerNode, at: number): void {
    node.children.splice(at, 1);
    node.bounds.splice(Math.max(0, at - 1), 1);
    if (node.children.length < JOIN_BELOW) this.#shrinkInner(node);
  }

  #shrinkInner(node: InnerNode): void {
    const { parent } = node;
    if (parent === null) {
      if (node.children.length === 1) this.#collapseRoot(node);
      return;
    }
    const at = parent.children.indexOf(node);
    if (node.children.length === 0) {
      this.#dropChild(parent, at);
      return;
    }
    const first = at + 1 < parent.children.length ? at : at - 1;
    const left = parent.children[first] as InnerNode | undefined;
    const right = parent.children[first + 1] as InnerNode | undefined;
    if (left === undefined || right === undefined) return;
    if (left.children.length + right.children.length > JOINED_MAX) return;
    left.bounds.push(parent.bounds[first]!, ...right.bounds);
    left.children.push(...right.children);
    left.adopt();
    this.#dropChild(parent, first + 1);
  }

  /** Replaces a root that has one child with that child. */
  #collapseRoot(node: InnerNode): void {
    this.#root = node.children[0]!;
    this.#root.parent = null;
    if (this.#root instanceof InnerNode && this.#root.children.length === 1)
      this.#collapseRoot(this.#root);
  }
}

/** Adds to the live key and byte counts of a node and its ancestors. */
function count(node: TreeNode, keys: number, bytes: number): void {
  for (let at: TreeNode | null = node; at !== null; at = at.parent) {
    at.live += keys;
    at.bytes += bytes;
  }
}

/**
 * Unlinks a leaf and clears its pointers, so that a stale reference does not retain other leaves.
 */
function unlink(leaf: LeafNode): void {
  if (leaf.previous !== null) leaf.previous.next = leaf.next;
  if (leaf.next !== null) leaf.next.previous = leaf.previous;
  leaf.previous = null;
  leaf.next = null;
  leaf.parent = null;
}
