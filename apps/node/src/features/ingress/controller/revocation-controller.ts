import { type CommitContext, commit } from "../../../engine/commit.js";
import type { Controller } from "../../../engine/engine.js";
import { encodeRecord } from "../../../state/records.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import { deleteOp, putOp } from "../../../state/writes/registry.js";
import { type ClusterRoutes, ROUTE_KINDS } from "../cluster-routes.js";
import { answersWithoutBackend, revocationKey } from "../revoked-routes.js";

interface RevocationControllerOptions extends CommitContext {
  readonly view: ClusterView;
  readonly routes: ClusterRoutes;
  /** Tells whether a unit's project has lost its grant for a host name. */
  readonly hasLost: (unit: string, host: string) => boolean;
}

/** Keeps a transaction below etcd's limit. The write starts the next pass. */
const WRITES_MAX = 64;

/**
 * Records the routes that a revoked host name must close. Stopping the route's containers does not end
 * a redirect, or the requests to an authentication service. Workers see no grants.
 */
export function revocationController(options: RevocationControllerOptions): Controller {
  const { keys, view, routes, hasLost } = options;
  return {
    async run(leadership) {
      const revoked = routes
        .table()
        .routes.filter(({ rule, claims }) => answersWithoutBackend(rule) && claims.length > 0)
        .filter(({ rule, claims }) => claims.every(({ unit }) => hasLost(unit, rule.host)));
      const wanted = new Map(revoked.map(({ rule }) => [revocationKey(rule), rule.host]));
      const known = view.records.ingressRevocation;
      const keyOf = (name: string): string => keys.of("ingressRevocation", name);
      // An unreadable revocation is written again while it is wanted, and ends like any other.
      const unreadable = view.unreadableRecords("ingressRevocation").map(({ name }) => name);
      const areGrantsKnown = view.unreadableRecords().length === unreadable.length;
      const ended = [...known.keys(), ...unreadable].filter((name) => !wanted.has(name));
      const additions = [...wanted].flatMap(([name, host]) =>
        known.has(name) ? [] : putOp(keyOf(name), encodeRecord("ingressRevocation", { host })),
      );
      const compare = view.noneNewer(...ROUTE_KINDS, "project", "owner");

      // A new revocation does not wait for the conditions of a deletion.
      if (additions.length > 0) {
        await commit(options, leadership, { success: additions.slice(0, WRITES_MAX) });
      }
      if (areGrantsKnown && ended.length > 0) {
        const success = ended.slice(0, WRITES_MAX).map((name) => deleteOp(keyOf(name)));
        await commit(options, leadership, { compare, success });
      }
      return undefined;
    },
  };
}
