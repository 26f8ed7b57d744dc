import type { KeyValuePair, RangeRequest } from "@flotilla/kv-client";
import { checkRange } from "../check.js";
import type { Keyspace } from "../keyspace.js";
import type { Steps, Turns } from "../turns.js";
import type { Row } from "../versions/version-table.js";
import { answerSteps, type RangeEnd, readRevision } from "./range.js";

/** Target bytes of keys and values per chunk. A single pair may exceed it. */
export const CHUNK_BYTES: number = 256 * 1024;

/** One part of a range result. */
export interface RangeChunk {
  /** In result order. Keys and values are views of the store's memory. */
  readonly kvs: readonly KeyValuePair[];
  /** The store's revision when the first chunk was requested. It is the same in all chunks. */
  readonly revision: number;
  /** Null except in the last chunk. */
  readonly end: RangeEnd | null;
}

/**
 * Evaluates a range of any size in chunks, each of about `chunkBytes` and a few milliseconds of
 * work at most. All are at one revision, regardless of later writes and compactions. That revision
 * stays pinned until the reader finishes or calls `return()`. The first chunk throws like
 * `evaluateRange`. Any chunk throws `cancelled` if the state was replaced.
 */
export async function* rangeChunks(
  keyspace: Keyspace,
  turns: Turns,
  request: RangeRequest,
  chunkBytes: number = CHUNK_BYTES,
): AsyncGenerator<RangeChunk, void, undefined> {
  checkRange(request);
  const { revision } = keyspace;
  const at = readRevision(keyspace, request.revision ?? 0) || revision;
  const pin = keyspace.pins.add(at);
  const { table } = keyspace;
  let kvs: KeyValuePair[] = [];
  let bytes = 0;
  const answer = answerSteps(keyspace, request, at, (row: Row) => {
    kvs.push(table.pair(row, request.keysOnly));
    bytes += request.keysOnly ? table.keyLength(row) : table.length(row);
  });
  try {
    for (;;) {
      const end = await turns.run(untilFull(answer, () => bytes >= chunkBytes));
      pin.check();
      yield { kvs, revision, end };
      if (end !== null) return;
      kvs = [];
      bytes = 0;
    }
  } finally {
    pin.release();
  }
}

/** Runs steps until the chunk is full or the range ends. */
function* untilFull(answer: Steps<RangeEnd>, isFull: () => boolean): Steps<RangeEnd | null> {
  for (;;) {
    const next = answer.next();
    if (next.done === true) return next.value;
    if (isFull()) return null;
    yield next.value;
  }
}
