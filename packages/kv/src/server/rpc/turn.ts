import { Buffer } from "node:buffer";
import type { Bytes, KeyValue } from "@flotilla/kv-client";
import { prefixEnd } from "@flotilla/kv-client";

/**
 * Waits until no key with the prefix has a create revision of `maxCreateRevision` or less, as in
 * etcd's lock and election queues. It watches only the newest such key, so each deletion wakes one
 * waiter.
 */
export async function waitForTurn(
  store: KeyValue,
  prefix: Bytes,
  maxCreateRevision: number,
  signal: AbortSignal,
): Promise<void> {
  for (;;) {
    const before = await store.range(prefix, {
      rangeEnd: prefixEnd(Buffer.from(prefix)),
      sortTarget: "create",
      sortOrder: "descend",
      limit: 1,
      maxCreateRevision,
      signal,
    });
    const [last] = before.kvs;
    if (last === undefined) return;
    await waitForDeletion(store, Uint8Array.from(last.key), before.revision + 1, signal);
  }
}

async function waitForDeletion(
  store: KeyValue,
  key: Bytes,
  startRevision: number,
  signal: AbortSignal,
): Promise<void> {
  for await (const { events } of store.watch(key, { startRevision, signal })) {
    if (events.some(({ type }) => type === "delete")) return;
  }
  signal.throwIfAborted();
}
