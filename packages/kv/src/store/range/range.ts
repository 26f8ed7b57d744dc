import type { Bytes, RangeRequest, RangeResult } from "@flotilla/kv-client";
import { KvError } from "@flotilla/kv-client";
import { isSingle, toKey, toRange } from "../key-range.js";
import type { Keyspace } from "../keyspace.js";
import { finish, type Steps } from "../turns.js";
import { NO_ROW, type Row } from "../versions/version-table.js";
import { countSteps, hasFilter, rowFilter, rowGroups, visible } from "./rows.js";
import { comparer, sortSteps } from "./sort.js";

/** Rows of a sorted result that are yielded at a time. */
const SORTED_GROUP_ROWS = 100;

/** Maximum keys and bytes of a range that is evaluated synchronously. */
const SHORT_KEYS = 1000;
const SHORT_BYTES = 1024 * 1024;

/** The result fields that are known only at the end of a range. */
export interface RangeEnd {
  readonly more: boolean;
  /** Number of keys in the range, ignoring the limit and filters. */
  readonly count: number;
}

/**
 * Evaluates a range synchronously, with etcd's semantics. In ascending or descending key order, it
 * costs O(log n) plus the keys visited up to the limit. At an older revision, the count also scans
 * the changes since then, or the range's keys if that is cheaper. Any other sort visits every key.
 * Throws KvError `compacted` or `future-revision`.
 */
export function evaluateRange(keyspace: Keyspace, request: RangeRequest): RangeResult {
  const revision = readRevision(keyspace, request.revision ?? 0);
  if (isSingle(request.rangeEnd)) {
    return readOne(keyspace, request, rowOfKey(keyspace, request.key, revision));
  }
  const rows: Row[] = [];
  const end = finish(answerSteps(keyspace, request, revision, (row) => rows.push(row)));
  return toRangeResult(keyspace, request, rows, end);
}

/**
 * Like `evaluateRange`, for ranges that take about a millisecond at most. Returns null if the range
 * may take longer, needs the disk, or exceeds {@link SHORT_BYTES}.
 */
export function shortRange(keyspace: Keyspace, request: RangeRequest): RangeResult | null {
  const { log, index, table } = keyspace;
  const revision = readRevision(keyspace, request.revision ?? 0);
  if (isSingle(request.rangeEnd)) {
    const row = rowOfKey(keyspace, request.key, revision);
    const isThere =
      row === NO_ROW || request.countOnly || !table.ahead([row], request.keysOnly)?.();
    return isThere ? readOne(keyspace, request, row) : null;
  }
  if (revision > 0 && log.end - log.find(revision + 1) > SHORT_KEYS) return null;
  if (!isLimited(request, revision)) {
    if (index.countLive(toRange(request.key, request.rangeEnd)) > SHORT_KEYS) return null;
  }
  const rows: Row[] = [];
  const end = finish(answerSteps(keyspace, request, revision, (row) => rows.push(row)));
  const lengthOf = (row: Row) => (request.keysOnly ? table.keyLength(row) : table.length(row));
  const bytes = rows.reduce((sum, row) => sum + lengthOf(row), 0);
  if (bytes > SHORT_BYTES || table.ahead(rows, request.keysOnly)?.()) return null;
  return toRangeResult(keyspace, request, rows, end);
}

function toRangeResult(
  { table }: Keyspace,
  { keysOnly }: RangeRequest,
  rows: readonly Row[],
  end: RangeEnd,
): RangeResult {
  return { kvs: rows.map((row) => table.pair(row, keysOnly)), ...end };
}

/** Whether the request itself bounds the work, regardless of the range's size. */
function isLimited(request: RangeRequest, revision: number): boolean {
  if (request.countOnly) return revision === 0;
  return !hasFilter(request) && !isSorted(request) && limitOf(request) <= SHORT_KEYS;
}

/** Whether the whole range must be scanned before the first pair is known. */
function isSorted({ sortOrder = "none", sortTarget = "key" }: RangeRequest): boolean {
  return sortTarget !== "key" && sortOrder !== "none";
}

/** Validates a requested revision. Returns 0 for the newest, which includes uncommitted writes. */
export function readRevision(keyspace: Keyspace, asked: number): number {
  if (asked > keyspace.revision) throw new KvError("future-revision");
  if (asked <= 0) return 0;
  if (asked < keyspace.compactRevision) throw new KvError("compacted");
  return asked === keyspace.revision && !keyspace.isWriting ? 0 : asked;
}

/**
 * Evaluates a range in steps of a few rows. `take` receives the rows in order, after their data has
 * been prefetched. The keyspace may change between steps if `revision` is given and pinned.
 */
export function* answerSteps(
  keyspace: Keyspace,
  request: RangeRequest,
  revision: number,
  take: (row: Row) => void,
): Steps<RangeEnd> {
  const range = toRange(request.key, request.rangeEnd);
  const count = yield* countSteps(keyspace, range, revision);
  if (request.countOnly || count === 0) return { more: false, count };
  const limit = limitOf(request);
  let found = 0;
  for (const group of orderedGroups(keyspace, request, revision)) {
    const taken = group.slice(0, limit - found);
    const ahead = keyspace.table.ahead(taken, request.keysOnly);
    if (ahead !== undefined) yield ahead;
    for (const row of taken) take(row);
    found += taken.length;
    if (taken.length < group.length) return { more: true, count };
    yield;
  }
  return { more: false, count };
}

function rowOfKey(keyspace: Keyspace, key: Bytes, revision: number): Row {
  const entry = keyspace.index.get(toKey(key));
  return entry === undefined ? NO_ROW : visible(keyspace, entry, revision);
}

function readOne(keyspace: Keyspace, request: RangeRequest, row: Row): RangeResult {
  if (row === NO_ROW) return { kvs: [], more: false, count: 0 };
  const isShown = !request.countOnly && rowFilter(keyspace, request)(row);
  const kvs = isShown ? [keyspace.table.pair(row, request.keysOnly)] : [];
  return { kvs, more: false, count: 1 };
}

/** Yields the matching rows in the requested order, without applying the limit. */
function* orderedGroups(
  keyspace: Keyspace,
  request: RangeRequest,
  revision: number,
): Generator<readonly Row[], void, undefined> {
  const target = request.sortTarget ?? "key";
  const order = request.sortOrder ?? "none";
  const groups = rowGroups(keyspace, {
    range: toRange(request.key, request.rangeEnd),
    revision,
    descending: target === "key" && order === "descend",
    wants: rowFilter(keyspace, request),
    keysOnly: request.keysOnly === true,
  });
  if (target === "key") {
    yield* groups;
    return;
  }
  // As in etcd, a target without an order sorts ascending, but only the rows within the limit.
  const most =
    order === "none" && !hasFilter(request) ? limitOf(request) + 1 : Number.POSITIVE_INFINITY;
  const rows: Row[] = [];
  for (const group of groups) {
    for (const row of group) if (rows.length < most) rows.push(row);
    if (rows.length >= most) break;
    yield [];
  }
  const compare = comparer(keyspace.table, target);
  const sort = sortSteps(rows, order === "descend" ? (a, b) => compare(b, a) : compare);
  let sorted = sort.next();
  for (; sorted.done !== true; sorted = sort.next()) yield [];
  for (let from = 0; from < rows.length; from += SORTED_GROUP_ROWS) {
    yield sorted.value.slice(from, from + SORTED_GROUP_ROWS);
  }
}

function limitOf({ limit = 0 }: RangeRequest): number {
  return limit > 0 ? limit : Number.POSITIVE_INFINITY;
}
