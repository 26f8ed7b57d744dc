import type { Bytes, SortTarget } from "@flotilla/kv-client";
import type { Steps } from "../turns.js";
import type { Row, VersionTable } from "../versions/version-table.js";

/** Rows sorted or merged per step. */
const RUN_ROWS = 1024;

/** Bytes of a value that are compared first. */
const BEGINNING_BYTES = 128;

type Comparer = (a: Row, b: Row) => number;

/** Returns the row comparator for a sort target. */
export function comparer(table: VersionTable, target: SortTarget): Comparer {
  switch (target) {
    case "version":
      return (a, b) => table.version(a) - table.version(b);
    case "create":
      return (a, b) => table.create(a) - table.create(b);
    case "mod":
      return (a, b) => table.mod(a) - table.mod(b);
    case "value":
      return valueComparer(table);
    case "key":
      return (a, b) => (table.key(a) < table.key(b) ? -1 : 1);
  }
}

/** Caches the prefixes of on-disk values, so that each comparison need not read two values. */
function valueComparer(table: VersionTable): Comparer {
  const compare: Comparer = (a, b) => Buffer.compare(table.value(a), table.value(b));
  if (table.disk.isEmpty) return compare;
  const read = new Map<Row, Bytes>();
  const beginning = (row: Row): Bytes => {
    if (!table.isOnDisk(row)) return table.value(row).subarray(0, BEGINNING_BYTES);
    return read.getOrInsertComputed(row, () =>
      Uint8Array.from(table.value(row).subarray(0, BEGINNING_BYTES)),
    );
  };
  return (a, b) => Buffer.compare(beginning(a), beginning(b)) || compare(a, b);
}

/** A stable merge sort, in steps of about a thousand comparisons. */
export function* sortSteps(rows: Row[], compare: Comparer): Steps<Row[]> {
  if (rows.length <= RUN_ROWS) return rows.sort(compare);
  const middle = Math.ceil(rows.length / 2 / RUN_ROWS) * RUN_ROWS;
  const left = yield* sortSteps(rows.slice(0, middle), compare);
  yield;
  const right = yield* sortSteps(rows.slice(middle), compare);
  yield;
  return yield* mergeSteps(left, right, compare);
}

function* mergeSteps(left: readonly Row[], right: readonly Row[], compare: Comparer): Steps<Row[]> {
  const merged: Row[] = [];
  let [l, r] = [0, 0];
  while (l < left.length && r < right.length) {
    if (compare(left[l]!, right[r]!) <= 0) merged.push(left[l++]!);
    else merged.push(right[r++]!);
    if (merged.length % RUN_ROWS === 0) yield;
  }
  while (l < left.length) merged.push(left[l++]!);
  while (r < right.length) merged.push(right[r++]!);
  return merged;
}
