import type { KeyValuePair, WatchEvent } from "@flotilla/kv-client";
import type { Key } from "../key-range.js";
import type { Keyspace } from "../keyspace.js";
import { NO_ROW } from "../versions/version-table.js";
import type { RevisionChanges } from "./revision-changes.js";

/** One revision's changes, which are contiguous in the log. */
class LoggedChanges implements RevisionChanges {
  readonly revision: number;
  readonly size: number;
  readonly #keyspace: Keyspace;
  readonly #first: number;
  readonly #hidesPrevious: boolean;
  readonly #events: WatchEvent[] = [];

  constructor(keyspace: Keyspace, first: number, size: number, hidesPrevious: boolean) {
    this.#keyspace = keyspace;
    this.#first = first;
    this.#hidesPrevious = hidesPrevious;
    this.size = size;
    this.revision = keyspace.table.mod(keyspace.log.at(first));
  }

  keyAt(index: number): Key {
    return this.#keyspace.table.key(this.#keyspace.log.at(this.#first + index));
  }

  eventAt(index: number): WatchEvent {
    this.#events[index] ??= this.#event(index);
    return this.#events[index];
  }

  #event(index: number): WatchEvent {
    const { table, log } = this.#keyspace;
    const row = log.at(this.#first + index);
    // Like etcd, report the value from before the revision, not an earlier write within it.
    let previous = this.#hidesPrevious ? NO_ROW : table.previous(row);
    while (previous !== NO_ROW && table.mod(previous) === this.revision) {
      previous = table.previous(previous);
    }
    const type = table.isTombstone(row) ? "delete" : "put";
    const kv = table.pair(row);
    if (previous === NO_ROW || table.isTombstone(previous)) return { type, kv, prevKv: null };
    if (!table.isOnDisk(previous)) return { type, kv, prevKv: table.pair(previous) };
    // Load it lazily: few watchers need it, and every change of an old key would wait for the disk.
    let read: KeyValuePair | undefined;
    return {
      type,
      kv,
      get prevKv() {
        read ??= table.pair(previous);
        return read;
      },
    };
  }
}

/**
 * Visits whole revisions from log position `start` until at least `maxChanges` changes were
 * visited. Returns the next position. Changes at or before the compacted revision have no `prevKv`,
 * even if it is not yet freed, so that results do not depend on a member's scrubbing progress.
 */
export function visitHistory(
  keyspace: Keyspace,
  start: number,
  maxChanges: number,
  visit: (changes: RevisionChanges) => void,
): number {
  const { log, table, compactRevision } = keyspace;
  let place = start;
  while (place < log.end && place - start < maxChanges) {
    const size = revisionSize(keyspace, place);
    const isCompacted = table.mod(log.at(place)) <= compactRevision;
    visit(new LoggedChanges(keyspace, place, size, isCompacted));
    place += size;
  }
  return place;
}

/** Returns the new changes from log position `start`. Their previous values all still exist. */
export function newChanges(keyspace: Keyspace, start: number): RevisionChanges[] {
  const all: RevisionChanges[] = [];
  for (let place = start; place < keyspace.log.end;) {
    const size = revisionSize(keyspace, place);
    all.push(new LoggedChanges(keyspace, place, size, false));
    place += size;
  }
  return all;
}

function revisionSize({ log, table }: Keyspace, first: number): number {
  const revision = table.mod(log.at(first));
  let place = first + 1;
  while (place < log.end && table.mod(log.at(place)) === revision) place++;
  return place - first;
}
