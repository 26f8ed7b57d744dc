import type { KnownFinding } from "@flotilla/client";
import { INGRESS_UNIT, machineDown, unitDown } from "@flotilla/client/internal";
import { composeServiceOf } from "@flotilla/client/internal/status";
import type { IngressRule } from "@flotilla/units";
import { upMachinesWith } from "../../state/capabilities/queries.js";
import { isExposed, outsideAddressOf } from "../../state/membership/distant.js";
import { downMachines } from "../../state/membership/roster.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { LEGO_DOWNLOAD } from "./certificates/lego.js";
import { dnsFor, wantedBy } from "./certificates/wanted.js";
import { type Claim, ownerText } from "./claims.js";
import type { ClusterRoutes } from "./cluster-routes.js";
import { PROXY_SETTINGS } from "./records.js";
import { type Route, routeName, rulesByHost } from "./route-table.js";
import { certificateOf, whyClosed } from "./status.js";

/** A certificate is reported this long before it expires, or for the last quarter of a shorter life. */
const EXPIRY_WARNING_MS = 21 * 86_400_000;

/** The findings of `flotilla doctor` for ingress. There are none if no unit declares a host name. */
export function ingressFindings(
  view: ClusterView,
  routes: ClusterRoutes,
  now: number,
): KnownFinding[] {
  const { routes: all, conflicts } = routes.table();
  if (all.length === 0) return [];
  return [
    ...proxyFindings(view),
    ...nextStartFindings(view),
    ...headerFindings(view),
    ...versionFindings(view),
    ...all.flatMap((route) => closedFindings(view, routes, route)),
    ...conflicts.map(({ claim, message, hint }): KnownFinding => {
      const what = `${composeServiceOf(claim) ? "a route" : "Ingress="} is ignored: ${message}`;
      const place = placeOf(claim, claim.unit);
      return { severity: "error", code: "ingress-conflict", ...place, what, hint };
    }),
    ...all.flatMap((route) => backendFindings(view, routes, route)),
    ...[...rulesByHost(all).values()].flatMap((rule) => certificateFindings(view, rule, now)),
  ];
}

/** Access rules and alerts know a service by its unit, and a Compose user by its name. */
function placeOf(claim: Claim, where = claim.owner): Pick<KnownFinding, "where" | "subject"> {
  return { where, ...(composeServiceOf(claim) && { subject: ownerText(claim) }) };
}

function proxyFindings(view: ClusterView): KnownFinding[] {
  const machines = upMachinesWith(view, "ingress");
  const down = downMachines(view);
  if (machines.length === 0 && down.length > 0) {
    // The capabilities of a machine that is down are not known.
    const names = down.map(({ name }) => name);
    const what = "routes are declared, but no reachable machine can run Caddy";
    const hint = `bring back the machines that are down: ${names.join(", ")}`;
    const causedBy = names.map((name) => machineDown(name));
    return [
      { severity: "error", code: "ingress-no-caddy", where: "cluster", what, hint, causedBy },
    ];
  }
  if (machines.length === 0) {
    const what = "routes are declared, but no machine can run Caddy";
    const hint =
      "install Caddy from its package or https://caddyserver.com/docs/install, then restart flotillad as root without --ingress=false";
    return [{ severity: "error", code: "ingress-no-caddy", where: "cluster", what, hint }];
  }
  return machines.flatMap(({ id, name: where, availability = "active" }): KnownFinding[] => {
    const proxy = view.records.ingressProxy.get(id)?.value;
    if (proxy?.problem !== undefined) {
      const { code, message: what, hint } = proxy.problem;
      return [{ severity: "error", code, where, what, hint }];
    }
    if (proxy !== undefined || availability !== "active") return [];
    const what = "Caddy is not running, so this machine serves no host name";
    const hint = `see flotilla status ${INGRESS_UNIT}`;
    const causedBy = [machineDown(where)];
    return [{ severity: "warning", code: "ingress-proxy-down", where, what, hint, causedBy }];
  });
}

/** The sites still work, so nothing else shows the coming outage. */
function nextStartFindings(view: ClusterView): KnownFinding[] {
  return [...view.records.ingressProxy].flatMap(([id, { value }]): KnownFinding[] => {
    if (value.nextStartProblem === undefined) return [];
    const { code, message: what, hint } = value.nextStartProblem;
    const where = view.machines.get(id)?.value.name ?? id;
    return [{ severity: "error", code, where, key: "next-start", what, hint }];
  });
}

/** An application that needs such a header would fail only for some of its requests. */
function headerFindings(view: ClusterView): KnownFinding[] {
  const machines = (drops: boolean): string[] =>
    [...view.records.ingressProxy]
      .filter(([, { value }]) => value.dropsUnderscores === drops)
      .map(([id]) => view.machines.get(id)?.value.name ?? id);
  const [passing] = machines(false);
  if (passing === undefined) return [];
  return machines(true).map((where) => ({
    severity: "warning",
    code: "ingress-headers-differ",
    where,
    what: `Caddy drops request headers with an underscore in their name here, but not on ${passing}`,
    hint: "install the same version of Caddy on all machines; 2.11.4 and later drop these headers",
  }));
}

function versionFindings(view: ClusterView): KnownFinding[] {
  const settings = view.records.ingressProxySettings.get(PROXY_SETTINGS)?.value;
  return [...view.records.ingressProxy]
    .filter(([, { value }]) => settings?.proxyProtocol && value.knowsProxies === false)
    .map(
      ([id]): KnownFinding => ({
        severity: "error",
        code: "ingress-caddy-too-old",
        where: view.machines.get(id)?.value.name ?? id,
        what: "its Caddy refuses all connections that use the PROXY protocol",
        hint: `install Caddy 2.8 or newer, then run flotilla restart ${INGRESS_UNIT}`,
      }),
    );
}

function closedFindings(view: ClusterView, routes: ClusterRoutes, route: Route): KnownFinding[] {
  const wanted = launchedClaim(view, route);
  const reason = (wanted ?? route.closed) && whyClosed(view, routes, route);
  if (reason === undefined) return [];
  const key = routeName(route.rule);
  const claim = wanted ?? route.claims[0];
  const place = claim ? placeOf(claim) : { where: key };
  const what = `${key} refuses all requests: ${reason.what}`;
  return [
    { severity: "error", code: "ingress-route-closed", ...place, key, what, hint: reason.hint },
  ];
}

function launchedClaim(view: ClusterView, { claims }: Route): Claim | undefined {
  return claims.find(({ unit }) => view.desired.get(unit)?.value.state === "launched");
}

function backendFindings(view: ClusterView, routes: ClusterRoutes, route: Route): KnownFinding[] {
  const backends = routes.backends(route);
  const wanted =
    (route.rule.redirect ?? route.closed) === undefined ? launchedClaim(view, route) : undefined;
  if (wanted === undefined || backends.some(({ healthy }) => healthy)) return [];
  // A container gets its address when it starts.
  const lacksAddress = backends.some(
    ({ unit, machine, address }) =>
      address === undefined && view.states.get(unit)?.get(machine)?.value.active === "active",
  );
  const compose = composeServiceOf(wanted);
  const command = compose
    ? `compose -p ${compose.project} logs ${compose.service}`
    : `status ${wanted.unit}`;
  const hostNetwork = compose ? "network_mode: host" : "Network=host";
  const hint = lacksAddress
    ? `a container has no address: turn on flotillad's --network, or use ${hostNetwork}`
    : `see flotilla ${command}`;
  const key = routeName(route.rule);
  const what = `${key} has no healthy backend`;
  const causedBy = route.claims.map(({ unit }) => unitDown(unit));
  const place = placeOf(wanted);
  return [{ severity: "warning", code: "ingress-no-backend", ...place, key, what, hint, causedBy }];
}

const HINTS = {
  dns: `install ${LEGO_DOWNLOAD} on every manager, and check --dns and its credentials in flotilla ingress acme; setting them again retries at once`,
  internal: "check that a manager has the cluster key",
  secret: "store a valid certificate and key with flotilla secret set",
};

/** Behind NAT, only an exposed machine gets the CA's request. */
function challengeHint(view: ClusterView): string {
  const exposed = [...view.records.member]
    .filter(([id, { value }]) => isExposed(view, id) && !value.removed)
    .map(([id, { value }]) => `${outsideAddressOf(view, id)} (${value.name})`);
  const target = exposed.length > 0 ? exposed.join(" or ") : "a machine with ingress";
  return `check that the name resolves to ${target}, that port 80 is open, and the settings of flotilla ingress acme; setting them again retries at once`;
}

function certificateFindings(view: ClusterView, rule: IngressRule, now: number): KnownFinding[] {
  const { host: where } = rule;
  const source = wantedBy(view, rule)?.source;
  if (source === undefined) return [];
  const usesDns = where.startsWith("*") || dnsFor(view, where) !== undefined;
  const hint = source !== "acme" ? HINTS[source] : usesDns ? HINTS.dns : challengeHint(view);
  const { error, needsAcme } = certificateOf(view, rule, now) ?? {};
  const issued = view.records.ingressCertificate.get(where)?.value.issued;
  const findings: KnownFinding[] = [];
  if (error !== undefined) {
    const severity = issued?.source === source ? "warning" : "error";
    findings.push({ severity, code: "ingress-certificate-failing", where, what: error, hint });
  }
  const margin = issued && Math.min(EXPIRY_WARNING_MS, (issued.notAfter - issued.notBefore) / 4);
  if (issued !== undefined && now > issued.notAfter - (margin ?? 0)) {
    const isExpired = now >= issued.notAfter;
    const date = new Date(issued.notAfter).toISOString().slice(0, 16);
    const what = `the certificate ${isExpired ? "expired" : "expires"} at ${date}Z`;
    const severity = isExpired ? "error" : "warning";
    findings.push({ severity, code: "ingress-certificate-expiring", where, what, hint });
  }
  if (needsAcme) {
    findings.push({
      severity: "warning",
      code: "ingress-no-acme",
      where,
      what: "the certificate is from the ingress CA, which browsers do not trust",
      hint: "run flotilla ingress acme --directory letsencrypt, or confirm it with tls=internal",
    });
  }
  return findings;
}
