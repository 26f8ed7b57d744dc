import type { RangeRequest } from "@flotilla/kv-client";
import { isLive, rowOf } from "../index/key-index-node.js";
import { inRange, type Key, type KeyRange } from "../key-range.js";
import type { Keyspace } from "../keyspace.js";
import type { Steps } from "../turns.js";
import { NO_ROW, type Row } from "../versions/version-table.js";

/** Index entries or log changes visited per step. */
const STEP_ENTRIES = 1000;
/** Target bytes of keys and values per group of rows. */
const GROUP_BYTES = 128 * 1024;

/** Selects the rows of a range and their key order. */
export interface RowSearch {
  readonly range: KeyRange;
  /** 0 means the newest, including the writes of a transaction in progress. */
  readonly revision: number;
  readonly descending: boolean;
  readonly wants: (row: Row) => boolean;
  readonly keysOnly: boolean;
}

/** The row of an index entry that a reader at `revision` sees. */
export function visible(keyspace: Keyspace, entry: number, revision: number): Row {
  if (revision > 0) return keyspace.rowAt(rowOf(entry), revision);
  return isLive(entry) ? entry : NO_ROW;
}

/**
 * Yields a range's rows in groups. A group is empty if none of its keys matched. The index may
 * change between groups, provided that `revision` is pinned.
 */
export function* rowGroups(
  keyspace: Keyspace,
  search: RowSearch,
): Generator<Row[], void, undefined> {
  let rest: KeyRange | undefined = search.range;
  while (rest !== undefined) {
    const group = nextGroup(keyspace, search, rest);
    yield group.rows;
    rest = group.rest;
  }
}

function nextGroup(
  keyspace: Keyspace,
  search: RowSearch,
  range: KeyRange,
): { readonly rows: Row[]; readonly rest: KeyRange | undefined } {
  const { revision, wants, keysOnly } = search;
  const { index, table } = keyspace;
  const rows: Row[] = [];
  let rest: KeyRange | undefined;
  let entries = 0;
  let bytes = 0;
  const visit = (entry: number, key: Key): boolean => {
    if (entries++ >= STEP_ENTRIES || bytes >= GROUP_BYTES) {
      rest = search.descending ? { from: range.from, to: `${key}\0` } : { from: key, to: range.to };
      return false;
    }
    const row = visible(keyspace, entry, revision);
    if (row === NO_ROW || !wants(row)) return true;
    rows.push(row);
    bytes += keysOnly ? table.keyLength(row) : table.length(row);
    return true;
  };
  if (search.descending) index.scanBack(range, visit);
  else index.scan(range, visit, revision === 0);
  return { rows, rest };
}

/**
 * Counts a range's keys at `revision` (0 for the newest). The newest takes O(log n). An older one
 * scans the changes since then, or the range's keys if that is cheaper.
 */
export function* countSteps(keyspace: Keyspace, range: KeyRange, revision: number): Steps<number> {
  const { index, log } = keyspace;
  const now = index.countLive(range);
  const isNewest = revision === 0 || (revision === keyspace.revision && !keyspace.isWriting);
  if (isNewest) return now;
  const [since, end] = [log.find(revision + 1), log.end];
  if (end - since <= index.size)
    return now - (yield* countCreatedSteps(keyspace, range, since, end));
  const search = { range, revision, descending: false, wants: () => true, keysOnly: true };
  let count = 0;
  for (const group of rowGroups(keyspace, search)) {
    count += group.length;
    yield;
  }
  return count;
}

/** Returns the net number of keys created in the range between log positions `since` and `end`. */
function* countCreatedSteps(
  { log, table }: Keyspace,
  range: KeyRange,
  since: number,
  end: number,
): Steps<number> {
  let created = 0;
  for (let place = since; place < end; place++) {
    if ((place - since) % STEP_ENTRIES === STEP_ENTRIES - 1) yield;
    const row = log.at(place);
    if (!inRange(range, table.key(row))) continue;
    const previous = table.previous(row);
    const existed = previous !== NO_ROW && !table.isTombstone(previous);
    created += Number(!table.isTombstone(row)) - Number(existed);
  }
  return created;
}

export function hasFilter(request: RangeRequest): boolean {
  return Boolean(
    request.minModRevision ||
      request.maxModRevision ||
      request.minCreateRevision ||
      request.maxCreateRevision,
  );
}

/** Whether a row passes the request's bounds on revisions. */
export function rowFilter({ table }: Keyspace, request: RangeRequest): (row: Row) => boolean {
  if (!hasFilter(request)) return () => true;
  const minMod = request.minModRevision || 0;
  const maxMod = request.maxModRevision || Number.POSITIVE_INFINITY;
  const minCreate = request.minCreateRevision || 0;
  const maxCreate = request.maxCreateRevision || Number.POSITIVE_INFINITY;
  return (row) => {
    const mod = table.mod(row);
    const create = table.create(row);
    return mod >= minMod && mod <= maxMod && create >= minCreate && create <= maxCreate;
  };
}
