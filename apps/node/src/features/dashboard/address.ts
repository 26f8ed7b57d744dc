import type { DashboardInfo } from "@flotilla/client";
import type { IngressRule } from "@flotilla/units";
import { DASHBOARD_UNIT } from "../../state/units/reserved-units.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { claimsIn, isDashboardUnit } from "../ingress/index.js";
import { ownProxyOf } from "./records.js";

const LOOPBACK = /^(localhost|127\.[\d.]+|\[::1\])$/;

/** Returns the dashboard's host name, and the address of its page for other devices. */
export function dashboardInfo(view: ClusterView, machineId: string): DashboardInfo {
  const host = dashboardHost(view);
  if (host !== undefined) {
    return { host, url: pageAt(ownProxyOrigin(view) ?? `https://${host}:${httpsPort(view)}`) };
  }

  const api = view.machines.get(machineId)?.value.api;
  if (api === undefined) return {};
  // Without TLS, a login would cross the network as plain text.
  const { protocol, hostname } = new URL(api);
  return protocol === "https:" && !isLoopback(hostname) ? { url: pageAt(api) } : {};
}

/** Tells whether the host name of a URL is one of the machine's loopback addresses. */
export function isLoopback(hostname: string): boolean {
  return LOOPBACK.test(hostname);
}

/** Returns the origin of the dashboard's page behind the user's own proxy. */
export function ownProxyOrigin(view: ClusterView): string | undefined {
  const host = ownProxyOf(view)?.host;
  return host === undefined ? undefined : `https://${host}`;
}

/** Returns the host name under which ingress or the user's own proxy serves the dashboard. */
export function dashboardHost(view: ClusterView): string | undefined {
  const own = ownProxyOf(view);
  return own === undefined ? dashboardRule(view)?.host : own.host;
}

/** Returns the dashboard's route in ingress. */
export function dashboardRule(view: ClusterView): IngressRule | undefined {
  if (!isDashboardUnit(view, DASHBOARD_UNIT)) return undefined;
  const content = view.units.get(DASHBOARD_UNIT)?.value.content ?? "";
  return claimsIn(DASHBOARD_UNIT, content)[0]?.rule;
}

function pageAt(origin: string): string {
  return new URL("/ui/", origin).href;
}

/** The port on which the proxies listen. If they differ, or none runs yet, it is the usual one. */
function httpsPort(view: ClusterView): string {
  const proxies = [...view.records.ingressProxy.values()];
  const ports = new Set(proxies.map(({ value }) => value.https.split(":").at(-1)));
  const [only] = ports;
  return ports.size === 1 && only !== undefined ? only : "443";
}
