import type { ServerResponse } from "node:http";
import type { Health } from "@flotilla/client";
import { API_PREFIX, CA_HEADER, STALE_HEADER } from "@flotilla/client/internal";
import { NodeError } from "../errors.js";
import { CURRENT_AUTHORITY } from "../state/kinds/membership.js";
import type { ClusterView } from "../state/view/cluster-view.js";
import type { Guard } from "./router.js";

/** These concern only one machine, although they are not GET requests. */
const LOCAL_ACTIONS = /^\/flotilla\/v1\/(local\/.*|units\/[^/]+\/(exec|reload|restart))$/;

/** The streams that follow the cluster. Clients resume them on any node. */
const STREAMS =
  /^\/flotilla\/v1\/(events|units\/[^/]+\/journal|deployments\/[^/]+\/[^/]+\/progress)$/;
const CHECK_MS = 1_000;

/**
 * Refuses the requests that a node cannot serve without the store, and marks the others' responses as stale.
 * It also tells clients about a rotation of the CA.
 */
export function storeGuard(node: {
  readonly view: Pick<ClusterView, "isSaved" | "records">;
  readonly health: () => Health;
  readonly isUp: () => boolean;
}): Guard {
  return (path, { request, response }) => {
    if (!path.startsWith(API_PREFIX)) return;
    if (!node.isUp()) {
      throw new NodeError("store-unavailable", "this node has not loaded the cluster state yet", {
        hint: "it is starting, or waiting for a majority of the store's members",
      });
    }
    const { isSaved, records } = node.view;
    const { phase = "trust", generation } = records.authority.get(CURRENT_AUTHORITY)?.value ?? {};
    if (phase !== "trust") {
      const isRetired = phase === "retire" || phase === "done";
      response.setHeader(CA_HEADER, `${generation}${isRetired ? " only" : ""}`);
    }
    if (!node.health().store) response.setHeader(STALE_HEADER, isSaved ? "partial" : "old");
    if (STREAMS.test(path)) disconnectWithoutStore(response, () => node.health().store);
    if (!isSaved || request.method === "GET" || LOCAL_ACTIONS.test(path)) return;
    throw new NodeError("store-unavailable", "cannot change the cluster: the store has no quorum", {
      hint: "this machine runs the units that it ran last; see flotilla doctor",
    });
  };
}

/**
 * Disconnects a stream once this node loses the store, because it would then be silent. The client resumes
 * on a node that has the store, or else gets a response that is marked as stale.
 */
function disconnectWithoutStore(response: ServerResponse, hasStore: () => boolean): void {
  let hadStore = hasStore();
  const check = setInterval(() => {
    if (hasStore()) hadStore = true;
    else if (hadStore) response.destroy();
  }, CHECK_MS).unref();
  response.once("close", () => clearInterval(check));
}
