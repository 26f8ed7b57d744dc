import type { Consequence } from "@flotilla/client";
import { consequence } from "@flotilla/client/internal";
import type { IngressRule } from "@flotilla/units";
import type { NamedFile } from "../../state/units/unit-resolver.js";
import { type Claim, claimsIn, unitsOf } from "./claims.js";
import type { ClusterRoutes } from "./cluster-routes.js";
import { hostsOverlap, isProtected, lostProtection } from "./protection.js";
import { type Transition, transitionsOf } from "./route-changes.js";
import { buildRoutes, exposes, type Route, routeName } from "./route-table.js";

/** Returns each path that has less protection once some units have these files. */
export function openedPaths(routes: ClusterRoutes, files: readonly NamedFile[]): Consequence[] {
  return transitions(routes, files).flatMap((transition) => {
    const text = openedText(transition);
    return text ? consequence("unprotected-route", routeName(transition.place), text) : [];
  });
}

/** Like {@link openedPaths}, but other users or another authentication service count too. */
export function changedProtection(routes: ClusterRoutes, files: readonly NamedFile[]): string[] {
  return transitions(routes, files).flatMap((one) => openedText(one) ?? replacedText(one) ?? []);
}

function transitions(routes: ClusterRoutes, files: readonly NamedFile[]): Transition[] {
  const before = routes.table().routes;
  const guarded = before.filter(({ rule }) => isProtected(rule));
  if (guarded.length === 0) return [];
  const names = unitsOf(files);
  const isOwn = ({ unit, owner }: Claim): boolean => names.has(unit) || names.has(owner);
  const hasOwn = ({ claims }: Route): boolean => claims.some(isOwn);
  const next = files.flatMap(({ name, content }) => claimsIn(name, content));
  const isNear = ({ rule }: Route): boolean =>
    next.some((one) => hostsOverlap(one.rule.host, rule.host));
  if (!guarded.some((route) => hasOwn(route) || isNear(route))) return [];
  const others = routes.claims().filter((claim) => !isOwn(claim));
  return transitionsOf(hasOwn, before, buildRoutes([...others, ...next], routes.holds()).routes);
}

function openedText({ place, from, to }: Transition): string | undefined {
  if (to === undefined || !exposes(from.rule, to)) return undefined;
  const lost = lostProtection(from.rule, to.rule);
  return `${routeName(place)} loses its protection (${lost.join(", ")})`;
}

function replacedText({ place, from, to }: Transition): string | undefined {
  if (to === undefined || to.rule.redirect !== undefined) return undefined;
  const differs = (key: keyof IngressRule): boolean =>
    key in from.rule && JSON.stringify(from.rule[key]) !== JSON.stringify(to.rule[key]);
  if (differs("basicAuth")) return `${routeName(place)} gets other users (basic-auth)`;
  if (differs("forwardAuth")) return `${routeName(place)} gets other settings of forward-auth`;
  return undefined;
}
