import { API_PREFIX, CA_HEADER, type Health, STALE_HEADER } from "@flotilla/client";
import { NodeError } from "../errors.js";
import type { ClusterView } from "../state/cluster-view.js";
import { CURRENT_AUTHORITY } from "../state/kinds/membership.js";
import type { Guard } from "./router.js";

/** These concern only one machine, although they are not GET requests. */
const LOCAL_ACTIONS = /^\/flotilla\/v1\/(local\/.*|units\/[^/]+\/(exec|restart))$/;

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
    if (!isSaved || request.method === "GET" || LOCAL_ACTIONS.test(path)) return;
    throw new NodeError("store-unavailable", "cannot change the cluster: the store has no quorum", {
      hint: "this machine runs the units that it ran last; see flotilla doctor",
    });
  };
}
