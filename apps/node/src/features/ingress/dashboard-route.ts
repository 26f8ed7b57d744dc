// The dashboard's route is in a unit file like any other, so that it has the same certificates and
// rules of ownership. That unit never runs: the route's backends are the APIs of the managers.

import type { IngressBackend } from "@flotilla/client";
import type { IngressRule } from "@flotilla/units";
import { isConfined } from "../../state/capabilities/confined.js";
import { DASHBOARD_UNIT } from "../../state/units/reserved-units.js";
import type { ClusterView } from "../../state/view/cluster-view.js";

/** Returns the file of {@link DASHBOARD_UNIT}. `scheme` is the protocol of the managers' APIs. */
export function dashboardUnit(route: {
  readonly host: string;
  readonly tls: string;
  readonly scheme: "http" | "https";
}): string {
  // Affinity keeps a browser on one manager, which knows its new login and has its page's files.
  const options = [`tls=${route.tls}`, "affinity=yes"];
  if (route.scheme === "https") options.push("protocol=https");
  return `# flotilla dashboard expose creates this unit, and unexpose removes it. It need not run.
[Unit]
Description=Host name of the dashboard

[Service]
Type=oneshot
ExecStart=/bin/true

[X-Flotilla]
Ingress=${route.host} 1 ${options.join(" ")}
`;
}

/** Tells whether a unit is the dashboard's. A store from up to 0.5.0 may have a confined unit of that name. */
export function isDashboardUnit(view: ClusterView, unit: string): boolean {
  return unit === DASHBOARD_UNIT && !isConfined(view.units.get(unit)?.value.content ?? "");
}

/** Returns the APIs of the live managers that can serve the dashboard's route. */
export function dashboardBackends(view: ClusterView, rule: IngressRule): IngressBackend[] {
  const isSecure = rule.protocol === "https";
  return [...view.machines.values()].flatMap(({ value: { id, api, worker } }) => {
    if (worker) return [];
    const { protocol, hostname, port } = new URL(api);
    if (isSecure !== (protocol === "https:")) return [];
    const address = `${hostname}:${port || (isSecure ? 443 : 80)}`;
    return [{ unit: DASHBOARD_UNIT, machine: id, address, healthy: true }];
  });
}
