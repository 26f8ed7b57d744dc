import type { KeyValue } from "@flotilla/kv";
import type { Logger } from "pino";
import { messageOf, NodeError } from "../errors.js";
import { limited } from "../limited.js";
import { sleep } from "../sleep.js";
import type { RegistryKeys } from "./keys.js";
import { putOp, unchanged } from "./registry.js";

interface Patience {
  readonly log: Logger;
  readonly signal: AbortSignal;
  /** Why the store does not answer, where it can tell. */
  readonly whySilent: () => string | undefined;
}

/**
 * Makes sure that the store's records are this cluster's: the first node writes the cluster's ID,
 * every other compares. Waits for a store that is away; rejects with `wrong-cluster`.
 */
export async function claimCluster(
  store: KeyValue,
  keys: RegistryKeys,
  clusterId: string,
  patience: Patience,
): Promise<void> {
  const owner = await firstValue(store, keys.cluster, clusterId, patience);
  if (owner === clusterId) return;
  throw new NodeError(
    "wrong-cluster",
    `the store's records under ${keys.prefix} belong to cluster "${owner}", not "${clusterId}"`,
    { hint: `start with --cluster-id ${owner}, or with another --key-prefix` },
  );
}

/** What the first node wrote to a key, which is this `value` where this is the first. */
export async function firstValue(
  store: KeyValue,
  key: string,
  value: string,
  { log, signal, whySilent }: Patience,
): Promise<string> {
  for (;;) {
    try {
      const attempt = limited(signal, 5_000);
      // Read first: a worker may not write the key.
      const known = await store.get(key, { signal: attempt });
      if (known !== null) return Buffer.from(known.value).toString("utf8");
      await store.txn(
        { compare: [unchanged(key, 0)], success: [putOp(key, value)] },
        { signal: attempt },
      );
      const record = await store.get(key, { signal: attempt });
      return record === null ? "" : Buffer.from(record.value).toString("utf8");
    } catch (error) {
      signal.throwIfAborted();
      log.info({ reason: whySilent() ?? messageOf(error) }, "waiting for the store");
      await sleep(250, signal);
    }
  }
}
