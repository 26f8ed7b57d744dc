import type { IngressOptions, IngressRule } from "@flotilla/units";
import { wildcardOf } from "../../wildcard.js";

/** A host name or wildcard, and a path prefix. */
export type Place = Pick<IngressRule, "host" | "path">;

interface Routed {
  readonly rule: IngressRule;
}

/** Tells whether a route refuses some requests. */
export function isProtected({ basicAuth, forwardAuth, allow }: IngressOptions): boolean {
  return (basicAuth ?? forwardAuth ?? allow) !== undefined;
}

/** Such a route reaches no backend, so it says nothing about who may. */
export function isOpenRedirect({ rule }: Routed): boolean {
  return rule.redirect !== undefined && !isProtected(rule);
}

/** Tells whether `outer` is the host name `inner`, or a wildcard that matches it. */
export function hostCovers(outer: string, inner: string): boolean {
  return outer === inner || (outer.startsWith("*") && outer === wildcardOf(inner));
}

/** Returns the route that gets the requests for a place. `routes` are in matching order. */
export function routeFor<Route extends Routed>(
  routes: readonly Route[],
  { host, path }: Place,
): Route | undefined {
  const below = `${path.toLowerCase()}/`;
  return routes.find(
    ({ rule }) =>
      hostCovers(rule.host, host) &&
      (rule.path === "/" || below.startsWith(`${rule.path.toLowerCase()}/`)),
  );
}

/** Sorts routes as {@link routeFor} needs them. */
export function byMatchingOrder({ rule: a }: Routed, { rule: b }: Routed): number {
  const byName = (x: string, y: string): number => Number(x > y) - Number(x < y);
  return (
    Number(a.host.startsWith("*")) - Number(b.host.startsWith("*")) ||
    byName(a.host, b.host) ||
    b.path.length - a.path.length ||
    byName(a.path, b.path)
  );
}
