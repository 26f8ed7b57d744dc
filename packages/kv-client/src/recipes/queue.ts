import { KvError } from "../api/errors.js";
import type { Compare, KeyValuePair } from "../api/types.js";
import type { BytesLike, CallOptions, KeyValue, WatchBatch } from "../client/key-value.js";
import { toBytes } from "../client/keys.js";
import { condition } from "./transaction.js";

/**
 * An entry in a lock or election queue: the key `NAME/LEASE-ID`. The oldest key is first. The
 * layout is that of etcd's `concurrency` package, so `etcdctl lock` and `etcdctl elect` share the
 * queue.
 */
export interface Place {
  readonly key: string;
  /** The key's create revision, which increases with each holder. */
  readonly revision: number;
}

/** Returns the key prefix of a queue. */
export const queueOf = (name: string): string => `${name}/`;

/** Returns a comparison that is true while the entry exists, even if its value has changed. */
export function entryExists({ key, revision }: Place): Compare {
  return condition(key).createdAt(revision);
}

/** Joins the queue. If the lease already has an entry, returns that one and keeps its value. */
export async function joinQueue(
  kv: KeyValue,
  name: string,
  lease: bigint,
  value: BytesLike,
  options: CallOptions,
): Promise<Place> {
  const key = `${queueOf(name)}${lease.toString(16)}`;
  const bytes = toBytes(key);
  const { succeeded, revision, responses } = await kv.txn(
    {
      compare: [condition(key).absent()],
      success: [{ type: "put", request: { key: bytes, value: toBytes(value), lease } }],
      failure: [{ type: "range", request: { key: bytes } }],
    },
    options,
  );
  if (succeeded) return { key, revision };
  const [found] = responses;
  const kept = found?.type === "range" ? found.result.kvs[0] : undefined;
  return { key, revision: kept?.createRevision ?? revision };
}

/**
 * Resolves once the entry is first. It watches only its predecessor. Rejects with `session-expired`
 * if the entry is gone, for example because its lease expired.
 */
export async function untilFirst(
  kv: KeyValue,
  name: string,
  place: Place,
  options: CallOptions,
): Promise<void> {
  for (;;) {
    const { kvs, revision } = await kv.range(queueOf(name), {
      prefix: true,
      keysOnly: true,
      maxCreateRevision: place.revision,
      sortTarget: "create",
      sortOrder: "descend",
      limit: 2,
      ...options,
    });
    const [own, ahead] = kvs;
    if (own?.createRevision !== place.revision) throw new KvError("session-expired");
    if (ahead === undefined) return;
    await untilDeleted(kv, ahead.key, revision + 1, options);
  }
}

/** Resolves when the key is deleted, or may have been. */
async function untilDeleted(
  kv: KeyValue,
  key: Uint8Array,
  startRevision: number,
  options: CallOptions,
): Promise<void> {
  const watch = kv.watch(key, { startRevision, filters: ["no-put"], ...options });
  for await (const batch of untilCompacted(watch)) {
    if (batch === null || batch.events.length > 0) return;
  }
  options.signal?.throwIfAborted();
}

/**
 * Yields a watch's batches. If the watch fails with `compacted`, as it may after a long idle period
 * and a failover, yields a final null. The caller must then read the keys again.
 */
export async function* untilCompacted(
  watch: AsyncIterable<WatchBatch>,
): AsyncGenerator<WatchBatch | null, void, undefined> {
  try {
    yield* watch;
  } catch (error) {
    if (!KvError.is(error) || error.code !== "compacted") throw error;
    yield null;
  }
}

/** Returns the first entry of the queue, or null. */
export async function firstOf(
  kv: KeyValue,
  name: string,
  options: CallOptions,
): Promise<{ readonly first: KeyValuePair | null; readonly revision: number }> {
  const { kvs, revision } = await kv.range(queueOf(name), {
    prefix: true,
    sortTarget: "create",
    sortOrder: "ascend",
    limit: 1,
    ...options,
  });
  return { first: kvs[0] ?? null, revision };
}

/** Leaves the queue. */
export async function leave(kv: KeyValue, place: Place): Promise<void> {
  const request = { key: toBytes(place.key) };
  await kv.txn({ compare: [entryExists(place)], success: [{ type: "delete", request }] });
}
