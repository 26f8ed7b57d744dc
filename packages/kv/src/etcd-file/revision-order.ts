import { rowOf } from "../store/index/key-index-node.js";
import type { Keyspace } from "../store/keyspace.js";
import type { VersionTable } from "../store/versions/version-table.js";
import { NO_ROW } from "../store/versions/version-table.js";
import { RowList } from "./row-list.js";

/** Keys or changes visited per step. */
const PER_STEP = 2000;
/** Rows sorted per step, and rows merged per step. */
const RUN_ROWS = 1024;
const MOVES_PER_STEP = 8192;

/** The revisions that bound the history at one point in time. */
interface RevisionBounds {
  readonly revision: number;
  readonly compactRevision: number;
}

type Steps<T> = Generator<void, T, undefined>;

/**
 * Collects all versions retained at `moment` in revision order, as etcd stores them, in steps of
 * about a millisecond. The log already has those since the compacted revision in order. Each key
 * has at most one older version. Writes may continue between steps, but the caller must suspend
 * scrubbing.
 */
export function* rowsByRevision(
  keyspace: Keyspace,
  moment: RevisionBounds,
): Steps<readonly Int32Array[]> {
  const older = new RowList();
  const logged = new RowList();
  yield* readLog(keyspace, moment, logged, older);
  yield* readIndex(keyspace, moment, older);
  return [yield* sortedByRevision(keyspace.table, older.rows), logged.rows];
}

/** Collects the changes since the compacted revision, and the older versions they replaced. */
function* readLog(
  { log, table }: Keyspace,
  { revision, compactRevision }: RevisionBounds,
  logged: RowList,
  older: RowList,
): Steps<void> {
  const end = log.end;
  for (let at = log.find(compactRevision); at < end; at++) {
    const row = log.at(at);
    const mod = table.mod(row);
    if (mod > revision) return;
    logged.push(row);
    const previous = mod > compactRevision ? table.previous(row) : NO_ROW;
    const isOlder = previous !== NO_ROW && table.mod(previous) < compactRevision;
    if (isOlder && !table.isTombstone(previous)) older.push(previous);
    if (at % PER_STEP === 0) yield;
  }
}

/** Collects the keys that have not changed since the compacted revision. */
function* readIndex(
  { index, table }: Keyspace,
  { revision, compactRevision }: RevisionBounds,
  older: RowList,
): Steps<void> {
  let from: string | undefined = "";
  while (from !== undefined) {
    let left = PER_STEP;
    let next: string | undefined;
    index.pass(from, (entry, key) => {
      if (left-- <= 0) {
        next = key;
        return false;
      }
      let row = rowOf(entry);
      // Skip versions written after `moment`, during this scan.
      while (row !== NO_ROW && table.mod(row) > revision) {
        row = table.previous(row);
        left--;
      }
      const isOlder = row !== NO_ROW && table.mod(row) < compactRevision;
      if (isOlder && !table.isTombstone(row)) older.push(row);
      return true;
    });
    from = next;
    yield;
  }
}

/** Incremental merge sort: sorts fixed-size runs, then merges them pairwise. */
function* sortedByRevision(table: VersionTable, rows: Int32Array<ArrayBuffer>): Steps<Int32Array> {
  const compare = (a: number, b: number): number =>
    table.mod(a) - table.mod(b) || table.sub(a) - table.sub(b);
  for (let at = 0; at < rows.length; at += RUN_ROWS) {
    rows.subarray(at, at + RUN_ROWS).sort(compare);
    yield;
  }
  let [from, to] = [rows, new Int32Array(rows.length)];
  for (let width = RUN_ROWS; width < rows.length; width *= 2) {
    for (let start = 0; start < rows.length; start += 2 * width) {
      const left = from.subarray(start, start + width);
      const right = from.subarray(start + width, start + 2 * width);
      yield* merge(left, right, to.subarray(start), compare);
    }
    [from, to] = [to, from];
  }
  return from;
}

function* merge(
  left: Int32Array,
  right: Int32Array,
  to: Int32Array,
  compare: (a: number, b: number) => number,
): Steps<void> {
  let l = 0;
  let r = 0;
  for (let at = 0; at < left.length + right.length; at++) {
    const takesLeft = r === right.length || (l < left.length && compare(left[l]!, right[r]!) < 0);
    to[at] = takesLeft ? left[l++]! : right[r++]!;
    if (at % MOVES_PER_STEP === MOVES_PER_STEP - 1) yield;
  }
}
