import { isDeepStrictEqual } from "node:util";
import { type CommitContext, commit } from "../../../engine/commit.js";
import type { Controller } from "../../../engine/engine.js";
import { encodeRecord } from "../../../state/records.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import { deleteOp, putOp } from "../../../state/writes/registry.js";
import { deletionsMax } from "../../../store/txn-limit.js";
import type { ClusterRoutes } from "../cluster-routes.js";
import { isProtected } from "../protection.js";

interface ClaimsControllerOptions extends CommitContext {
  readonly view: ClusterView;
  readonly routes: ClusterRoutes;
}

/**
 * Stores a second copy of the claims of each unit that protects a route. If the unit's record becomes
 * unreadable, every proxy still knows the path, and does not give its requests to a wider route.
 */
export function claimsController(options: ClaimsControllerOptions): Controller {
  const { store, keys, view } = options;
  let settledVersion = -1;
  return {
    async run(leadership) {
      const version = view.versionOf("unit", "rollout", "ingressClaims");
      if (version === settledVersion) return undefined;

      const changes = outdatedCopies(options).slice(0, deletionsMax(store));
      if (changes.length === 0) {
        settledVersion = version;
        return undefined;
      }
      const compare = changes.map(({ unit }) => view.lookup("unit", unit).unchanged);
      const success = changes.map(({ unit, value }) => {
        const key = keys.of("ingressClaims", unit);
        return value === undefined ? deleteOp(key) : putOp(key, value);
      });
      await commit(options, leadership, { compare, success });
      return 0;
    },
  };
}

/** Lists the copies to write, and without a value those to delete. That of an unreadable unit stays. */
function outdatedCopies({
  view,
  routes,
}: ClaimsControllerOptions): { unit: string; value: string | undefined }[] {
  const wanted = new Map<string, string>();
  for (const [unit, claims] of routes.claimsByUnit()) {
    if (!claims.some(({ rule }) => isProtected(rule))) continue;
    wanted.set(unit, encodeRecord("ingressClaims", { claims: [...claims] }));
  }

  const unreadable = view.unreadableRecords("ingressClaims").map(({ name }) => name);
  const units = new Set([...wanted.keys(), ...view.records.ingressClaims.keys(), ...unreadable]);
  return [...units].flatMap((unit) => {
    if (view.isUnreadable("unit", unit)) return [];

    const value = wanted.get(unit);
    const stored = view.records.ingressClaims.get(unit)?.value;
    const isCurrent = stored !== undefined && isSameJson(stored, value);
    return isCurrent ? [] : { unit, value };
  });
}

/** Decoding may reorder the fields. */
function isSameJson(stored: object, text: string | undefined): boolean {
  return text !== undefined && isDeepStrictEqual(stored, JSON.parse(text));
}
