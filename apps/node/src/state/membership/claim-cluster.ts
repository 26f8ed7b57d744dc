import { messageOf, sleep } from "@flotilla/internal";
import type { KeyValue } from "@flotilla/kv";
import type { Logger } from "pino";
import { NodeError } from "../../errors.js";
import { limited } from "../../limited.js";
import type { RegistryKeys } from "../keys.js";
import { putOp, unchanged } from "../writes/registry.js";

/** How a daemon that starts waits for the store. */
export interface RetryOptions {
  readonly log: Logger;
  readonly signal: AbortSignal;
  /** Returns why the store does not answer, if known. */
  readonly whySilent: () => string | undefined;
}

/**
 * Checks that the store's records belong to this cluster: the first node writes the cluster ID, and
 * the others compare it. Waits while the store is unavailable. Rejects with `wrong-cluster`.
 */
export async function claimCluster(
  store: KeyValue,
  keys: RegistryKeys,
  clusterId: string,
  retry: RetryOptions,
): Promise<void> {
  const owner = await firstValue(store, keys.cluster, clusterId, retry);
  if (owner === clusterId) return;
  throw new NodeError(
    "wrong-cluster",
    `the store's records under ${keys.prefix} belong to cluster "${owner}", not "${clusterId}"`,
    { hint: `start with --cluster-id ${owner}, or with another --key-prefix` },
  );
}

/** Writes `value` if the key does not exist, and returns the key's value. */
export function firstValue(
  store: KeyValue,
  key: string,
  value: string,
  retry: RetryOptions,
): Promise<string> {
  return untilAnswered(async (signal) => {
    // Read first: a worker may not write the key.
    const known = await store.get(key, { signal });
    if (known !== null) return Buffer.from(known.value).toString("utf8");
    await store.txn({ compare: [unchanged(key, 0)], success: [putOp(key, value)] }, { signal });
    const record = await store.get(key, { signal });
    return record === null ? "" : Buffer.from(record.value).toString("utf8");
  }, retry);
}

/** Repeats requests to the store until they succeed. Each attempt has 5 s. */
export async function untilAnswered<T>(
  attempt: (signal: AbortSignal) => Promise<T>,
  { log, signal, whySilent }: RetryOptions,
): Promise<T> {
  for (;;) {
    try {
      return await attempt(limited(signal, 5_000));
    } catch (error) {
      signal.throwIfAborted();
      log.info({ reason: whySilent() ?? messageOf(error) }, "waiting for the store");
      await sleep(250, signal);
    }
  }
}
