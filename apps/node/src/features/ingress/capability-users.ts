import { UnitModels } from "../../state/units/unit-models.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { ACME_SETTINGS } from "./certificates/wanted.js";
import { ClusterRoutes } from "./cluster-routes.js";
import { idleClaims } from "./idle-templates.js";
import { isProtected } from "./protection.js";
import { PROXY_SETTINGS } from "./records.js";
import { routeName } from "./route-table.js";

/** Each instance follows its view for as long as that exists. */
const routesByView = new WeakMap<ClusterView, ClusterRoutes>();

/** Names the settings that a release without route options ignores. */
export function usersOfOptions({ records }: ClusterView): string[] {
  const { trustedProxies = [] } = records.ingressProxySettings.get(PROXY_SETTINGS)?.value ?? {};
  const { dns, eab } = records.ingressSettings.get(ACME_SETTINGS)?.value ?? {};
  return [
    ...(trustedProxies.length > 0 ? ["the trusted proxies"] : []),
    ...((dns ?? eab) ? ["the ACME settings"] : []),
  ];
}

/** Names the protected routes whose requests an earlier release would give to a wider route. */
export function usersOfHolds(view: ClusterView): string[] {
  const routes = routesByView.get(view) ?? new ClusterRoutes(view, new UnitModels());
  routesByView.set(view, routes);
  const idle = idleClaims(routes.claims()).filter(({ rule }) => isProtected(rule));
  return [
    ...idle.map(({ rule }) => `the protected route ${routeName(rule)}, which has no replica`),
    ...routes
      .holds()
      .map(
        ({ project, rule }) => `the held protection of ${routeName(rule)} in project ${project}`,
      ),
  ];
}
