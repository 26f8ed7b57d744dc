import type { IngressRule } from "@flotilla/units";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { routeId } from "./proxy/backend-files.js";
import { routeName } from "./route-table.js";

/** Tells whether a route's owner decides its responses even while its containers are stopped. */
export function answersWithoutBackend({ redirect, forwardAuth }: IngressRule): boolean {
  return (redirect ?? forwardAuth) !== undefined;
}

/** Returns the name of a route's `ingressRevocation` record. */
export function revocationKey(rule: IngressRule): string {
  return routeId(routeName(rule));
}

/** Tells whether the leader has closed a route because its project has lost the host name. */
export function isRevoked(view: ClusterView, rule: IngressRule): boolean {
  return answersWithoutBackend(rule) && !view.isAbsent("ingressRevocation", revocationKey(rule));
}

/** Returns the rule that a proxy serves. That of a revoked route has no backends, so it answers 503. */
export function servedRule(view: ClusterView, rule: IngressRule): IngressRule {
  if (!isRevoked(view, rule)) return rule;
  const { redirect: _redirect, forwardAuth: _forwardAuth, ...rest } = rule;
  return rest;
}
