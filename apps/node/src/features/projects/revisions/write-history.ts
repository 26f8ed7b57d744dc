/** Turns a change of a project's history into one transaction. */
import { isDeepStrictEqual } from "node:util";
import { RECORD_BYTES_MAX } from "@flotilla/internal";
import { encodeRecord } from "../../../state/records.js";
import type { GuardedWrite } from "../../../state/writes/guarded-writes.js";
import { putOp } from "../../../state/writes/registry.js";
import type { FeatureContext } from "../../feature.js";
import { verdictsWrite } from "../verdicts/store.js";
import { type History, isOpen, runningOf } from "./history.js";
import type { HistoryReading } from "./read-history.js";
import { retentionOps, withoutExpired } from "./retention.js";
import { encodeResult, encodeRevision, keyOf } from "./revision-store.js";

type Cluster = Pick<FeatureContext, "store" | "keys" | "view">;
type Entry = readonly [key: string, value: string];

/** Leaves half of a request to the store for the rest of the transaction. */
const INLINE_BYTES_MAX = RECORD_BYTES_MAX * 0.75;

/**
 * Returns the write that stores `next`. It has no operation if nothing differs.
 *
 * Revisions and results that do not fit beside the declaration are stored now. Readers ignore them until
 * the write has put their number into the project's record and into the declaration.
 */
export async function historyWrite(
  reading: HistoryReading,
  next: History,
  cluster: Cluster,
): Promise<GuardedWrite> {
  const { store, keys } = cluster;
  const { stored, compare } = reading;
  const { project } = stored;

  // Revisions expire once the newest has ended, because only then is it known which are needed.
  const newest = next.revisions.at(-1);
  const isAccepting = newest !== undefined && isOpen(newest);
  const hasNewResult =
    newest !== stored.revisions.at(-1) || next.running?.asOf !== next.record.revision;
  const expires = !isAccepting && newest !== undefined && hasNewResult;
  const kept = expires ? withoutExpired(next) : next;

  const records = [...declarationEntry(reading, kept, isAccepting, cluster)];
  if (!isDeepStrictEqual(next.record, stored.record)) {
    records.push([keys.of("project", project), encodeRecord("project", next.record)]);
  }
  const added = addedEntries(stored, kept, cluster);
  if (bytesOf([...records, ...added]) <= INLINE_BYTES_MAX) records.push(...added);
  else for (const [key, value] of added) await store.txn({ compare, success: [putOp(key, value)] });

  const versions = [
    ...kept.deployed,
    ...kept.revisions.toReversed().flatMap(({ groups }) => groups),
  ];
  const success = [
    ...records.map(([key, value]) => putOp(key, value)),
    ...verdictsWrite(project, kept.verdicts, versions, cluster).success,
    ...(expires ? retentionOps(stored, kept, cluster) : []),
  ];
  return { compare, success };
}

/** Returns the revisions and results that are not stored yet. A stored revision is never rewritten. */
function addedEntries(stored: History, next: History, { keys }: Cluster): Entry[] {
  const { project } = stored;
  return next.revisions.flatMap(({ revision, requested, result }) => {
    const known = stored.revisions.find((one) => one.revision === revision);
    const entries: Entry[] = [];
    if (known === undefined) {
      entries.push([
        keyOf(keys, "project-revisions", project, revision),
        encodeRevision(requested),
      ]);
    }
    if (result !== undefined && result !== known?.result) {
      entries.push([keyOf(keys, "project-results", project, revision), encodeResult(result)]);
    }
    return entries;
  });
}

/** Returns the declaration if it has changed. A record that this release cannot read is left alone. */
function declarationEntry(
  { declarationRecord }: HistoryReading,
  next: History,
  isAccepting: boolean,
  { keys, view }: Cluster,
): Entry[] {
  const { project, record, declaration } = next;
  if (view.isUnreadable("declaration", project)) return [];

  const { createdAt, revision = 0 } = record;
  const running = isAccepting ? next.running : runningOf(next);
  const value = encodeRecord("declaration", {
    ...declaration,
    createdAt,
    revision,
    ...(running && { running }),
  });
  const isSame = isDeepStrictEqual(JSON.parse(value), declarationRecord);
  return isSame ? [] : [[keys.of("declaration", project), value]];
}

function bytesOf(entries: readonly Entry[]): number {
  return entries.reduce((sum, [, value]) => sum + Buffer.byteLength(value), 0);
}
