import { messageOf, sleep } from "@flotilla/internal";
import type { KeyValue } from "@flotilla/kv";
import type { Logger } from "pino";
import type { Config } from "../config/options.js";
import { limited } from "../limited.js";
import { RetryDelay } from "../retry-delay.js";
import { DiscoverySpace } from "./discovery-space.js";
import type { NodeStore } from "./node-store.js";
import { observed } from "./observed-store.js";
import { RefusedWrites } from "./refused-writes.js";
import { ResizableLeases } from "./resizable-leases.js";
import { TXN_OPS_MAX, TxnLimit } from "./txn-limit.js";

const ATTEMPT_MS = 5_000;
const RETRY_MS = { first: 250, max: 1_000 };

/** The store as all parts of the daemon use it. */
export interface DaemonStore {
  readonly keyValue: KeyValue;
  readonly refused: RefusedWrites;
  readonly leases: ResizableLeases;
  /** The store is an etcd that others configure, restore and may share. */
  readonly isForeign: boolean;
  /** Adapts to a foreign store, and waits for it if necessary. Call it before the first write. */
  prepare(signal: AbortSignal): Promise<void>;
}

/** Adds resizable leases, the tracking of refused writes and, for a foreign etcd, its transaction limit and discovery space. */
export function daemonStore(
  store: NodeStore,
  {
    config,
    prefix,
    log,
  }: { readonly config: Config; readonly prefix: string; readonly log: Logger },
): DaemonStore {
  const refused = new RefusedWrites();
  const leases = new ResizableLeases({
    store: observed(store.keyValue, refused),
    inspector: store.member ?? store.client,
    opsMax: (): number => (store.isForeign ? limit.opsMax : TXN_OPS_MAX),
  });
  const keyValue = leases.store;
  if (!store.isForeign) {
    return { keyValue, refused, leases, isForeign: false, prepare: async () => undefined };
  }
  const space = new DiscoverySpace(keyValue, { prefix, domain: config.domain });
  const limit = new TxnLimit(space.store, `${prefix}cluster`);
  async function prepare(signal: AbortSignal): Promise<void> {
    const retry = new RetryDelay(RETRY_MS);
    for (;;) {
      try {
        const attempt = limited(signal, ATTEMPT_MS);
        await Promise.all([space.choose(attempt), limit.measure(attempt)]);
        break;
      } catch (error) {
        signal.throwIfAborted();
        log.info({ reason: messageOf(error) }, "waiting for the store");
        await sleep(retry.next(), signal);
      }
    }
    if (space.root === "") return;
    const path = `${space.root}/skydns`;
    log.info(
      { path },
      "another cluster has this domain in /skydns, so discovery uses a separate path",
    );
  }
  return { keyValue: limit.store, refused, leases, isForeign: true, prepare };
}
