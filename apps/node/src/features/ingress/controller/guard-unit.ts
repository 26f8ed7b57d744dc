import type { IngressRule } from "@flotilla/units";
import { type CommitContext, commit } from "../../../engine/commit.js";
import type { Controller } from "../../../engine/engine.js";
import { encodeRecord } from "../../../state/records.js";
import { GUARD_UNIT } from "../../../state/units/reserved-units.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import { deleteOp, putOp, unitHash } from "../../../state/writes/registry.js";
import type { ClusterRoutes } from "../cluster-routes.js";
import { olderMachines } from "../older-machines.js";
import { covers, isProtected } from "../protection.js";
import { type Route, routeName, tlsText } from "../route-table.js";

interface GuardUnitOptions extends CommitContext {
  readonly view: ClusterView;
  readonly routes: ClusterRoutes;
}

/**
 * Release b23d775c ignores a unit with route options, so it would give a protected route's requests
 * to another unit's wider route. While such a machine may exist, a unit that never runs declares those
 * routes without options. The older proxies then answer 503.
 */
export function guardUnit(options: GuardUnitOptions): Controller {
  const { keys, view, routes } = options;
  return {
    async run(leadership) {
      const rules = exposedRules(routes.table().routes);
      const content = rules.length > 0 && mayHaveOlder(view) ? guardFile(rules) : undefined;
      if (content === view.units.get(GUARD_UNIT)?.value.content) return undefined;
      if (content === undefined && !view.canReadAll()) return undefined;
      const [unit, desired] = [keys.unit(GUARD_UNIT), keys.desired(GUARD_UNIT)];
      const success =
        content === undefined
          ? [deleteOp(unit), deleteOp(desired)]
          : [
              putOp(unit, encodeRecord("unit", { content, hash: unitHash(content) })),
              putOp(desired, encodeRecord("desired", { state: "inactive" })),
            ];
      await commit(options, leadership, { success });
      return undefined;
    },
  };
}

/** The release of a member that is down is not known. */
function mayHaveOlder(view: ClusterView): boolean {
  const members = [...view.records.member].filter(([, { value }]) => !value.removed);
  return olderMachines(view).length > 0 || members.some(([id]) => !view.machines.has(id));
}

function exposedRules(routes: readonly Route[]): IngressRule[] {
  const isExposed = ({ rule, claims }: Route): boolean => {
    if (!isProtected(rule)) return false;

    // A held route may have the claims of a wider one, whose unit an older proxy does not ignore.
    const declaring = claims.find((claim) => routeName(claim.rule) === routeName(rule));
    return routes.some(
      (other) =>
        covers(other.rule, rule) && other.claims.some(({ owner }) => owner !== declaring?.owner),
    );
  };
  return routes.filter(isExposed).map(({ rule }) => rule);
}

function guardFile(rules: readonly IngressRule[]): string {
  const lines = rules.map((rule) => {
    const isRefused = rule.tls === "acme" && rule.host.startsWith("*");
    return `Ingress=${rule.host}${rule.path} 1 ${isRefused ? "tls=auto" : tlsText(rule)}\n`;
  });
  return `# Flotilla creates and removes this unit. It never runs.
[Unit]
Description=Closes protected routes on machines with an older release

[Service]
ExecStart=/bin/false

[X-Flotilla]
${lines.join("")}`;
}
