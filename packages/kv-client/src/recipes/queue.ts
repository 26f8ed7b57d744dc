import { setTimeout as sleep } from "node:timers/promises";
import { KvError } from "../api/errors.js";
import type { Compare, KeyValuePair } from "../api/types.js";
import type {
  BytesLike,
  CallOptions,
  KeyValue,
  RangeOptions,
  WatchBatch,
} from "../client/key-value.js";
import { toBytes } from "../client/keys.js";
import { keyOf } from "../client/values.js";
import { condition } from "./transaction.js";

/** The pause before a holder whose watch has ended reads its key again. */
const REWATCH_MS = 500;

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

/**
 * Reads the first `limit` entries of a queue. Other keys may share its prefix, such as data or the
 * entries of `NAME/OTHER`, and do not count.
 */
async function entriesOf(
  kv: KeyValue,
  name: string,
  limit: number,
  options: RangeOptions,
): Promise<{ readonly kvs: readonly KeyValuePair[]; readonly revision: number }> {
  const prefix = queueOf(name);
  const isEntry = (pair: KeyValuePair): boolean =>
    /^-?[0-9a-f]+$/.test(keyOf(pair).slice(prefix.length));
  const query = { prefix: true, sortTarget: "create", ...options } as const;
  const first = await kv.range(prefix, { ...query, limit });
  const { kvs, revision } = first.kvs.every(isEntry) ? first : await kv.range(prefix, query);
  return { kvs: kvs.filter(isEntry).slice(0, limit), revision };
}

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
    const { kvs, revision } = await entriesOf(kv, name, 2, {
      keysOnly: true,
      maxCreateRevision: place.revision,
      sortOrder: "descend",
      ...options,
    });
    const [own, ahead] = kvs;
    if (own?.createRevision !== place.revision) throw new KvError("session-expired");
    if (ahead === undefined) return;
    await untilDeleted(kv, ahead.key, revision + 1, options);
  }
}

/** Resolves with true once the entry is gone, or with false once the signal aborts. Never rejects. */
export async function untilGone(kv: KeyValue, place: Place, signal: AbortSignal): Promise<boolean> {
  const key = toBytes(place.key);
  let { revision } = place;
  while (!signal.aborted) {
    try {
      if (await untilDeleted(kv, key, revision + 1, { signal })) return true;
      const now = await kv.range(key, { keysOnly: true, signal });
      if (now.kvs[0]?.createRevision !== place.revision) return true;
      revision = now.revision;
    } catch {
      // If the store stays unreachable, the session is lost, which ends this wait.
    }
    await sleep(REWATCH_MS, undefined, { signal, ref: false }).catch(() => {});
  }
  return false;
}

/** Resolves with true when the key is deleted, or with false if the watch ends and it may have been. */
async function untilDeleted(
  kv: KeyValue,
  key: Uint8Array,
  startRevision: number,
  options: CallOptions,
): Promise<boolean> {
  const watch = kv.watch(key, { startRevision, filters: ["no-put"], ...options });
  for await (const batch of untilCompacted(watch)) {
    if (batch !== null && batch.events.length > 0) return true;
  }
  options.signal?.throwIfAborted();
  return false;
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
  const { kvs, revision } = await entriesOf(kv, name, 1, { sortOrder: "ascend", ...options });
  return { first: kvs[0] ?? null, revision };
}

/** Leaves the queue. */
export async function leave(kv: KeyValue, place: Place): Promise<void> {
  const request = { key: toBytes(place.key) };
  await kv.txn({ compare: [entryExists(place)], success: [{ type: "delete", request }] });
}
