import { messageOf } from "@flotilla/internal";
import { NodeError } from "../errors.js";
import { withDiscoveredCluster } from "./discovered-cluster.js";
import { openEmbeddedStore } from "./embedded-store.js";
import { openExternalStore } from "./external-store.js";
import type { NodeStore, OpenStoreOptions } from "./node-store.js";
import { isOfCertificate, RefusedPeers } from "./refused-peers.js";

/**
 * A member that peers refuse and that has no leader after this many milliseconds is in the wrong
 * cluster.
 */
const WRONG_CLUSTER_MS = 5_000;

/**
 * Opens the store that the configuration names. The signal ends a start that still waits: when the
 * node is told to stop, when the store fails, and when it belongs to another cluster.
 */
export async function openStore(
  options: OpenStoreOptions,
): Promise<{ readonly store: NodeStore; readonly signal: AbortSignal }> {
  const { log } = options;
  const ending = new AbortController();
  const started = performance.now();
  let opened: NodeStore | undefined;
  const refused = new RefusedPeers(log);
  const store = await open(options, (error) => {
    refused.report(error);
    if (isOfCertificate(error)) return;
    // A healthy member finds a leader soon. One foreign peer must not keep it from starting.
    const alone = opened?.describe().leader === undefined;
    if (!alone || performance.now() - started < WRONG_CLUSTER_MS) return;
    ending.abort(
      new NodeError("wrong-cluster", messageOf(error), {
        hint: "all members of a cluster must have the same --cluster-id and --initial-cluster",
        cause: error,
      }),
    );
  });
  opened = store;
  store.failed.catch((error: unknown) => ending.abort(error));
  return { store, signal: AbortSignal.any([options.signal, ending.signal]) };
}

async function open(
  options: OpenStoreOptions,
  onPeerRefused: (error: Error) => void,
): Promise<NodeStore> {
  const { directory, log } = options;
  if (options.config.store !== "embedded") return openExternalStore(options);
  const config = await withDiscoveredCluster(options);
  return openEmbeddedStore(
    config,
    directory.store,
    {
      authorizer: options.authorizer,
      onPeerRefused,
      onForced: ({ done, removed, uncommitted }) => {
        const lost = removed.map(({ name, id }) => name || id.toString(16));
        const what = done
          ? "the store continues as a new cluster; remove --force-new-cluster before the next start"
          : "--force-new-cluster was already applied to this store and is ignored";
        log.warn({ removed: lost, uncommitted }, what);
      },
    },
    log,
  );
}
