// Ingress gets port 443 once the user's proxy gives it up. A route with the dashboard's host name would
// then get the logins that browsers keep for that name. So it is reserved although ingress does not serve it.
import { composeServiceOf } from "@flotilla/client/internal/status";
import { NodeError } from "../../../errors.js";
import { DASHBOARD_UNIT } from "../../../state/units/reserved-units.js";
import { fenceFor, type UnitResolver } from "../../../state/units/unit-resolver.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import type { Fencing } from "../../../state/writes/registry.js";
import { dashboardUnit } from "../../ingress/index.js";
import { ownProxyOf } from "../records.js";

/** Refuses a route with the host name under which the user's own proxy serves the dashboard. */
export function reservedHostResolver(view: ClusterView): UnitResolver {
  return async ({ name, model, facts }) => {
    const proxy = ownProxyOf(view);
    // The dashboard's own route replaces the proxy.
    if (proxy === undefined || name === DASHBOARD_UNIT) return {};
    const host = withoutPort(proxy.host);
    if (!model.flotilla.ingress?.some((rule) => rule.host === host)) return {};

    const service = composeServiceOf(facts)?.service;
    const subject = service ? `service ${service}` : name;
    throw new NodeError("bad-unit", `${subject}: ${host} is the dashboard's host name`, {
      hint: "use another host name, or run flotilla dashboard unexpose",
    });
  };
}

/** Returns the check that no route has a host name or is about to get it, as for the dashboard's own route. */
export function hostFencing(resolvers: readonly UnitResolver[], host: string): Fencing {
  const content = dashboardUnit({ host: withoutPort(host), tls: "auto", scheme: "http" });
  return fenceFor(resolvers, [{ name: DASHBOARD_UNIT, content }]);
}

function withoutPort(host: string): string {
  return new URL(`https://${host}`).hostname;
}
