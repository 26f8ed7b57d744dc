import { type CommitContext, commit } from "../../../engine/commit.js";
import type { Controller } from "../../../engine/engine.js";
import { isExposed } from "../../../state/membership/distant.js";
import { encodeRecord } from "../../../state/records.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import { putOp, unchanged } from "../../../state/writes/registry.js";
import type { ClusterRoutes } from "../cluster-routes.js";
import { routesDigest } from "../routes-digest.js";

interface StaleRoutesOptions extends CommitContext {
  readonly view: ClusterView;
  readonly routes: ClusterRoutes;
}

/**
 * Records that an exposed machine has missed a change of the routes, until its proxy has loaded them. The
 * other machines refuse that proxy meanwhile. Its line returns before its view does, so it would serve a
 * route without the protection that a finished deployment has added.
 */
export function staleRoutesController(options: StaleRoutesOptions): Controller {
  const { keys, view, routes } = options;
  /** By machine ID: the last digest of routes that its proxy has reported to this leader. */
  const lastLoaded = new Map<string, string>();

  function isStale(id: string, wasStale: boolean): boolean {
    const digest = routesDigest(view, routes.table().routes);
    const loaded = view.records.ingressProxy.get(id)?.value.routes;
    if (loaded !== undefined) lastLoaded.set(id, loaded);
    if (wasStale) return loaded !== digest;

    // A deployment waits for the proxy of a machine that is up.
    return !view.machines.has(id) && lastLoaded.get(id) !== digest;
  }

  return {
    async run(leadership) {
      for (const [id, { value, modRevision }] of [...view.records.underlayLink]) {
        if (!isExposed(view, id)) continue;
        const { hasStaleRoutes: wasStale = false, ...link } = value;
        if (isStale(id, wasStale) === wasStale) continue;

        const key = keys.of("underlayLink", id);
        const record = wasStale ? link : { ...link, hasStaleRoutes: true };
        await commit(options, leadership, {
          compare: [unchanged(key, modRevision)],
          success: [putOp(key, encodeRecord("underlayLink", record))],
        });
      }
      return undefined;
    },
  };
}
