import { sendJson } from "../../../api/http-errors.js";
import type { Call, Router } from "../../../api/router.js";
import { NodeError } from "../../../errors.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import type { ClusterRoutes } from "../cluster-routes.js";
import { covers, isProtected } from "../protection.js";
import { routeFolder } from "../proxy/backend-files.js";
import { planBackends } from "../proxy/backend-plan.js";
import type { Route } from "../route-table.js";
import { BACKENDS_ROUTE, type CurrentBackends } from "./settings.js";

/** Adds the route that tells the watchdog of a machine that is down which backends are current. */
export function backendsRoute(router: Router, view: ClusterView, routes: ClusterRoutes): void {
  async function currentBackends({ query, signal }: Call): Promise<CurrentBackends> {
    if (view.isPartial) throw new NodeError("needs-manager", "only managers know all backends");
    await view.reachesStore(signal);
    // A daemon that is being updated keeps its lease.
    if (view.machines.has(query.get("machine") ?? "")) return {};

    const facts = { view, routes, unreachable: undefined, loaded: undefined, served: undefined };
    const folders = Object.fromEntries(planBackends(facts).folders);
    return { folders, widerRoutes: widerRoutes(routes.table().routes) };
  }
  router.on(
    BACKENDS_ROUTE,
    async (call) => sendJson(call.response, 200, await currentBackends(call)),
    { workers: true },
  );
}

function widerRoutes(routes: readonly Route[]): Record<string, string[]> {
  const rules = routes.map(({ rule }) => rule);
  const widerThan = (rule: Route["rule"]): string[] =>
    rules.filter((other) => other !== rule && covers(other, rule)).map(routeFolder);
  return Object.fromEntries(
    rules.filter(isProtected).map((rule) => [routeFolder(rule), widerThan(rule)]),
  );
}
