import type { IngressCertificate, IngressInfo } from "@flotilla/client";
import { storedFilePrefix } from "@flotilla/internal/compose";
import type { IngressRule } from "@flotilla/units";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { canBePublic } from "./certificates/next-action.js";
import { ACME_SETTINGS, currentValueId, wantedBy } from "./certificates/wanted.js";
import { serviceNamed } from "./claims.js";
import type { ClusterRoutes } from "./cluster-routes.js";
import { protectionOf } from "./protection.js";
import { routeId } from "./proxy/backend-files.js";
import { NOT_GRANTED, PROXY_SETTINGS } from "./records.js";
import { isRevoked } from "./revoked-routes.js";
import { type Route, routeName, rulesByHost } from "./route-table.js";
import { routesDigest } from "./routes-digest.js";

/** Describes the cluster's ingress. `now` is in milliseconds since the epoch. */
export function ingressInfo(view: ClusterView, routes: ClusterRoutes, now: number): IngressInfo {
  const all = routes.table().routes;
  const rules = rulesByHost(all);
  const internalCa = view.records.ingressSigner.get("ca")?.value.public;
  const digest = routesDigest(view, all);
  return {
    routes: all.map((route) => {
      const { host, path, redirect, basicAuth: secret } = route.rule;
      const protection = protectionOf(route.rule);
      const closed = whyClosed(view, routes, route)?.what;
      const certificate = certificateOf(view, rules.get(host) ?? route.rule, now);
      const owners = [...new Set(route.claims.map(({ owner }) => owner))];
      const backends = routes.backends(route);
      const options = {
        ...(redirect && { redirect }),
        ...(protection.length > 0 && { protection }),
        ...(secret && { users: { secret, checked: isChecked(view, route.rule, secret) } }),
        ...(closed && { closed }),
      };
      return { host, path, owners, backends, ...(certificate && { certificate }), ...options };
    }),
    proxies: [...view.records.ingressProxy].map(([machine, { value }]) => {
      const { http, https, problem, routes: loaded } = value;
      return {
        machine,
        http,
        https,
        ...(loaded !== digest && !problem && { loading: true }),
        ...(problem && { error: problem.message, errorCode: problem.code }),
      };
    }),
    acme: view.records.ingressSettings.get(ACME_SETTINGS)?.value ?? {},
    settings: view.records.ingressProxySettings.get(PROXY_SETTINGS)?.value ?? {},
    ...(internalCa && { internalCa }),
  };
}

/** Tells whether a working proxy has yet to load the current routes, or the leader to check their users. */
export function areRoutesLoading(view: ClusterView, routes: ClusterRoutes): boolean {
  const info = ingressInfo(view, routes, Date.now());
  const lacksUsers = info.routes.some(({ users, closed }) => users?.checked === false && !closed);
  return lacksUsers || info.proxies.some(({ loading }) => loading);
}

/** Returns the IDs of the machines whose proxy may be serving earlier routes, with or without a problem. */
export function outdatedProxies(view: ClusterView, routes: ClusterRoutes): string[] {
  // Without routes, the proxies are about to be removed, and load nothing.
  const all = routes.table().routes;
  if (all.length === 0) return [];

  const digest = routesDigest(view, all);
  const outdated = [...view.records.ingressProxy].filter(([, { value }]) => {
    const { routes: loaded, problem } = value;
    const hasNeverListened = loaded === "" && problem?.code === "ingress-port-taken";
    return loaded !== digest && !hasNeverListened;
  });
  return outdated.map(([machine]) => machine);
}

function isChecked(view: ClusterView, rule: IngressRule, secret: string): boolean {
  const login = view.records.ingressLogin.get(routeId(routeName(rule)))?.value;
  return login !== undefined && login.id === currentValueId(view, secret);
}

/** Returns the reason why a route refuses all requests, and the fix. */
export function whyClosed(
  view: ClusterView,
  routes: ClusterRoutes,
  { rule, closed, project }: Route,
): { readonly what: string; readonly hint: string } | undefined {
  if (closed !== undefined) return { what: closed.message, hint: closed.hint };
  if (isRevoked(view, rule)) {
    const hint = "deploy it without that host name, or ask an admin to grant it";
    return { what: `host ${rule.host} ${NOT_GRANTED}`, hint };
  }
  const { basicAuth: secret, forwardAuth } = rule;
  const login = view.records.ingressLogin.get(routeId(routeName(rule)))?.value;
  if (login?.error !== undefined && login.secret === secret) {
    const store =
      project && secret?.startsWith(storedFilePrefix(project))
        ? "put them in the secret's file, and run flotilla compose up"
        : `flotilla secret set ${secret} FILE`;
    const hint =
      login.error === NOT_GRANTED
        ? `deploy it with a secret of its own, or ask an admin to grant ${secret}`
        : `store the lines that htpasswd -nB USER prints: ${store}`;
    return { what: `secret ${secret} ${login.error}`, hint };
  }
  if (!forwardAuth || routes.authBackends(forwardAuth).some(({ healthy }) => healthy)) return;
  const { unit } = forwardAuth;
  const { project: owner = project, service = project && serviceNamed(project, unit) } =
    routes.composeOf(unit) ?? {};
  const correct = "or correct its name in forward-auth";
  if (service === undefined) {
    const what = `the authentication service ${unit} has no healthy instance`;
    return { what, hint: `start that service, ${correct}` };
  }
  const name = owner === project ? service : `${service} of project ${owner}`;
  return {
    what: `the authentication service ${name} has no healthy container`,
    hint: `in the directory of project ${owner}, run flotilla compose -p ${owner} up -d ${service}, ${correct}`,
  };
}

/** The state of a host's certificate; undefined for plain HTTP. */
export function certificateOf(
  view: ClusterView,
  rule: IngressRule,
  now: number,
): IngressCertificate | undefined {
  const wanted = wantedBy(view, rule);
  if (wanted === undefined) return undefined;
  const { issued, failure } = view.records.ingressCertificate.get(rule.host)?.value ?? {};
  const failing = failure?.attempt === wanted.attempt ? failure : undefined;
  const isCurrent = issued?.source === wanted.source && issued.origin === wanted.origin;
  const state = failing ? "failing" : isCurrent ? "valid" : "pending";
  const needsAcme = rule.tls === "auto" && wanted.source === "internal" && canBePublic(rule.host);
  return {
    state: issued !== undefined && issued.notAfter <= now ? "expired" : state,
    ...(issued && { source: issued.source, expiresAt: issued.notAfter }),
    ...(failing && { error: failing.error, retryAt: failing.retryAt }),
    ...(needsAcme && { needsAcme }),
  };
}
