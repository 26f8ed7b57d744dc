import type { RouteChange } from "@flotilla/client";
import type { IngressRule } from "@flotilla/units";
import { hostCovers, hostsOverlap, isProtected, lostProtection } from "./protection.js";
import { exposes, type Place, type Route, routeFor, routeName } from "./route-table.js";

/** The routes that get one place's requests before and after a change. */
export interface Transition {
  readonly place: Place;
  readonly from: Route;
  readonly to: Route | undefined;
}

/**
 * Compares two route tables on the host names that a project has in either. Returns one transition for
 * each pair of routes between which requests move, including those that stay. It is a pure function.
 */
export function compareRoutes(
  project: string,
  before: readonly Route[],
  after: readonly Route[],
): Transition[] {
  const all = [...before, ...after];
  const own = all.filter((route) => route.project === project).map(({ rule }) => rule.host);
  const rules = all
    .map(({ rule }) => rule)
    .filter((rule) => own.some((host) => hostsOverlap(host, rule.host)));
  // A wildcard's path also divides the requests of the names below it. Wider places come first.
  const inherited = [...new Set(rules.map(({ host }) => host))].flatMap((host) =>
    rules.filter((rule) => hostCovers(rule.host, host)).map(({ path }) => ({ host, path })),
  );
  const transitions: Transition[] = [];
  const places = [...rules, ...inherited].sort((a, b) => a.path.length - b.path.length);
  for (const { host, path } of places) {
    const place = { host, path };
    const [from, to] = [routeFor(before, place), routeFor(after, place)];
    if (from === undefined || (from.project !== project && to?.project !== project)) continue;
    if (transitions.some((one) => one.from === from && one.to === to)) continue;
    transitions.push({ place, from, to });
  }
  return transitions;
}

/** Returns the places that lose a protection or go to another project. */
export function riskyChanges(transitions: readonly Transition[]): RouteChange[] {
  return transitions.flatMap(({ place, from, to }) => {
    if (to === undefined) return [];
    const loses = exposes(from.rule, to) ? lostProtection(from.rule, to.rule) : [];
    const changesProject = from.project !== to.project;
    return loses.length > 0 || changesProject ? { ...place, loses, changesProject } : [];
  });
}

/**
 * Returns the protections that no unit may declare for a while, although the change does not open
 * their paths. `removed` has the units and templates that are destroyed on the way.
 */
export function rulesToHold(
  transitions: readonly Transition[],
  removed: ReadonlySet<string>,
): IngressRule[] {
  return transitions.flatMap(({ place, from, to }) => {
    const staysWithOwner = from.claims.some(
      ({ owner }) => !removed.has(owner) && to?.claims.some((one) => one.owner === owner),
    );
    const isOpened = to !== undefined && to.rule.redirect === undefined && !isProtected(to.rule);
    return isProtected(from.rule) && !staysWithOwner && !isOpened ? { ...from.rule, ...place } : [];
  });
}

/**
 * Returns the protected routes that are new to their services. Services are updated one after another,
 * so another service's wider route may appear first.
 */
export function newProtectedRules(
  project: string,
  before: readonly Route[],
  after: readonly Route[],
): IngressRule[] {
  const isNew = ({ rule, claims }: Route): boolean => {
    const earlier = before.find((one) => routeName(one.rule) === routeName(rule))?.claims ?? [];
    return claims.some(({ owner }) => !earlier.some((one) => one.owner === owner));
  };
  return after
    .filter((route) => route.project === project && isProtected(route.rule) && isNew(route))
    .map(({ rule }) => rule);
}
