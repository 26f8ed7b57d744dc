import type { RouteChange } from "@flotilla/client";
import type { IngressRule } from "@flotilla/units";
import type { Claim } from "./claims.js";
import {
  hasOtherUsers,
  hostCovers,
  hostsOverlap,
  isProtected,
  lostProtection,
} from "./protection.js";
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
  return transitionsOf((route) => route.project === project, before, after);
}

/** Like {@link compareRoutes}, for any set of routes. */
export function transitionsOf(
  isOwn: (route: Route) => boolean,
  before: readonly Route[],
  after: readonly Route[],
): Transition[] {
  const all = [...before, ...after];
  const own = all.filter(isOwn).map(({ rule }) => rule.host);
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
    if (from === undefined || !(isOwn(from) || (to && isOwn(to)))) continue;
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
 * Returns the protections that a change adds, or gives other users. They apply from its start: another
 * service's wider route may appear first, and an update that fails returns to its old file.
 */
export function newProtectedRules(
  project: string,
  before: readonly Route[],
  after: readonly Route[],
): IngressRule[] {
  return after.flatMap(({ rule, claims, project: owning }) => {
    if (owning !== project || !isProtected(rule)) return [];
    const earlier = before.find((one) => routeName(one.rule) === routeName(rule));
    const hasOwner = ({ owner }: Claim): boolean =>
      earlier?.claims.some((one) => one.owner === owner) === true;
    if (earlier === undefined || !claims.every(hasOwner)) return rule;
    // If each list has clients that the other lacks, both together might lock everybody out.
    const { allow: _, ...withoutAllow } = rule;
    const added = lostProtection(earlier.rule, rule).includes("allow") ? withoutAllow : rule;
    const isStricter = lostProtection(added, earlier.rule).length > 0;
    return isStricter || hasOtherUsers(rule, earlier.rule) ? added : [];
  });
}
