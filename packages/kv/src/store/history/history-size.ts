import type { Keyspace } from "../keyspace.js";
import { NO_ROW } from "../versions/version-table.js";

/** Changes examined in one call: a few milliseconds. */
const CHANGES_MAX = 200_000;

/**
 * Returns the oldest revision whose compaction frees `bytes` of replaced and deleted versions. If that
 * is very many changes away, it returns an earlier revision, from which a later call continues.
 */
export function revisionFreeing({ log, table, compactRevision }: Keyspace, bytes: number): number {
  const end = Math.min(log.end, log.find(compactRevision + 1) + CHANGES_MAX);
  let revision = compactRevision;
  let freed = 0;
  // Changes that are compacted and not yet scrubbed count too, because their bytes are still held.
  for (let place = log.start; place < end && freed < bytes; place++) {
    const row = log.at(place);
    const previous = table.previous(row);
    if (previous !== NO_ROW && !table.isTombstone(previous)) freed += table.length(previous);
    if (table.isTombstone(row)) freed += table.length(row);
    revision = Math.max(revision, table.mod(row));
  }
  return revision;
}
