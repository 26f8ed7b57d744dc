import type { IngressCertificate, IngressInfo } from "@flotilla/client";
import type { IngressRule } from "@flotilla/units";
import type { ClusterView } from "../../state/cluster-view.js";
import { canBePublic } from "./certificates/next-action.js";
import { ACME_SETTINGS, wantedBy } from "./certificates/wanted.js";
import type { ClusterRoutes } from "./cluster-routes.js";
import { rulesByHost } from "./route-table.js";

/** Describes the cluster's ingress. `now` is in milliseconds since the epoch. */
export function ingressInfo(view: ClusterView, routes: ClusterRoutes, now: number): IngressInfo {
  const all = routes.table().routes;
  const rules = rulesByHost(all);
  const internalCa = view.records.ingressSigner.get("ca")?.value.public;
  return {
    routes: all.map((route) => {
      const { host, path } = route.rule;
      const certificate = certificateOf(view, rules.get(host) ?? route.rule, now);
      const owners = [...new Set(route.claims.map(({ owner }) => owner))];
      const backends = routes.backends(route);
      return { host, path, owners, backends, ...(certificate && { certificate }) };
    }),
    proxies: [...view.records.ingressProxy].map(([machine, { value }]) => {
      const { http, https, problem } = value;
      return {
        machine,
        http,
        https,
        ...(problem && { error: problem.message, errorCode: problem.code }),
      };
    }),
    acme: view.records.ingressSettings.get(ACME_SETTINGS)?.value ?? {},
    ...(internalCa && { internalCa }),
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
