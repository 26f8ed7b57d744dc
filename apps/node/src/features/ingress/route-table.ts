import { composeServiceOf } from "@flotilla/client/internal/status";
import type { IngressRule } from "@flotilla/units";
import { DASHBOARD_UNIT } from "../../state/units/reserved-units.js";
import { byMatchingOrder, type Place, routeFor } from "../../state/units/route-matching.js";
import { type Claim, ownerText } from "./claims.js";
import {
  covers,
  hasOtherLogin,
  hostsOverlap,
  lostProtection,
  optionsOf,
  stricter,
} from "./protection.js";

export { byMatchingOrder, type Place, routeFor };

/** The rule of a {@link Route}. */
export interface RouteRule extends IngressRule {
  /** The prefix that `strip` removes, if that is a wider route's path. */
  readonly stripPath?: string;
}

/**
 * A host name and path prefix, with the accepted claims. `rule` is that of the oldest, with the
 * protections of all.
 */
export interface Route {
  readonly rule: RouteRule;
  /** If only a {@link Hold} keeps the route, they are those of the wider route that serves it, or none. */
  readonly claims: readonly Claim[];
  readonly project?: string | undefined;
  /** The reason why it may have no backends. It exists so that no other route gets its requests. */
  readonly closed?: Reason;
  /** It is closed because a record that may protect a part of it is unreadable. */
  readonly isSuspended?: boolean;
  /** The wider route that had its requests before an unfinished deployment. See `withFormerRoutes`. */
  readonly former?: Route;
}

/**
 * A protected route that a deployment adds, removes or moves, or whose service `rm` has removed. It stays
 * protected while no unit declares it.
 */
export interface Hold {
  readonly project: string;
  readonly rule: IngressRule;
  readonly copyOf?: string | undefined;
  /** The route is new, so the wider routes that had its requests go on serving them. Otherwise it is closed. */
  readonly isNew?: boolean;
}

/** A problem and its fix. */
export interface Reason {
  readonly message: string;
  readonly hint: string;
  /** The claim that it contradicts. */
  readonly other?: Claim;
}

/** A claim that contradicts an older one, or that of a copy's source. */
export interface Conflict extends Reason {
  readonly claim: Claim;
}

/** The result of {@link buildRoutes}. */
export interface RouteTable {
  /** In matching order: exact hosts before wildcards, then by host, longest path first. */
  readonly routes: readonly Route[];
  readonly conflicts: readonly Conflict[];
}

/** Identifies a route. Caddy matches paths without regard to case. */
export function routeName({ host, path }: Place): string {
  return path === "/" ? host : `${host}${path.toLowerCase()}`;
}

/** Groups claims into routes. They must be ordered oldest first, because the older claim wins a conflict. */
export function buildRoutes(claims: readonly Claim[], holds: readonly Hold[] = []): RouteTable {
  const routes = new Map<string, Route>();
  const firstOfHost = new Map<string, Claim>();
  const conflicts: Conflict[] = [];
  const refused: Conflict[] = [];
  for (const claim of claims) {
    const { rule } = claim;
    const route = routes.get(routeName(rule));
    const ofSource = copyConflict(claim, claims);
    const conflict =
      ofSource ??
      dashboardConflict(claim, firstOfHost.get(rule.host)) ??
      routeConflict(claim, route?.claims ?? []) ??
      hostConflict(claim, firstOfHost.get(rule.host));
    if (conflict !== undefined) {
      conflicts.push({ claim, ...conflict });
      if (ofSource === undefined) refused.push({ claim, ...conflict });
      continue;
    }
    routes.set(routeName(rule), withClaim(route, claim));
    if (!firstOfHost.has(rule.host)) firstOfHost.set(rule.host, claim);
  }
  const onHost = (rule: IngressRule): IngressRule => {
    const { tls, secrets } = firstOfHost.get(rule.host)?.rule ?? rule;
    const { secrets: _, ...rest } = rule;
    return { ...rest, tls, ...(secrets && { secrets }) };
  };
  for (const { claim, ...closed } of refused) {
    const name = routeName(claim.rule);
    const route = routes.get(name);
    if (route === undefined) {
      routes.set(name, { ...withClaim(undefined, claim), rule: onHost(claim.rule), closed });
    } else if (route.claims.some((other) => mayShareRequests(claim, other))) {
      routes.set(name, { ...route, rule: stricter(route.rule, claim.rule) });
    }
  }
  // The users are settled first, because a held route must keep those of the wider route that serves it.
  for (const [name, route] of routes) routes.set(name, withHeldUsers(route, holds));
  const settled = holds.map((hold) => withHeldUsers(hold, holds));

  // The wider holds come first, so that a route within one of them inherits its protection.
  for (const hold of settled.toSorted((a, b) => byMatchingOrder(b, a))) {
    if (copyConflict(hold, claims) !== undefined) continue;
    const present = [...routes.values()].sort(byMatchingOrder);
    for (const route of heldRoutes(hold, present, onHost)) routes.set(routeName(route.rule), route);
  }
  return { routes: [...routes.values()].sort(byMatchingOrder), conflicts };
}

/** Returns the routes that a hold adds or replaces. `onHost` gives a rule the TLS options of its host. */
function heldRoutes(
  hold: Hold,
  present: readonly Route[],
  onHost: (rule: IngressRule) => IngressRule,
): Route[] {
  const { project, rule, isNew } = hold;
  const current = routeFor(present, rule);
  if (current === undefined) return [];

  // A service that does not declare the route keeps its own login, so it cannot serve behind another.
  const isDeclared = current.claims.some((claim) => routeName(claim.rule) === routeName(rule));
  const clashesWith = (route: Route): boolean =>
    !isDeclared && route.rule.redirect === undefined && hasOtherLogin(route.rule, rule);
  if (!exposes(rule, current) && !clashesWith(current)) return [];

  const closed = heldBy(project);
  const servingPart = (route: Route): Route | undefined =>
    clashesWith(route) ? undefined : partOf(project, route);
  if (routeName(current.rule) === routeName(rule)) {
    const held = { ...current, rule: stricter(current.rule, rule) };
    return [servingPart(held) ?? { ...held, closed }];
  }

  if (!isNew || servingPart(current) === undefined) {
    return [{ claims: [], project, rule: onHost(rule), closed }];
  }

  // A host name takes the requests of all of a wildcard's paths, each with its own service and protection.
  const below = present.filter((route) => {
    const moved = { ...route.rule, host: rule.host };
    return (
      covers(rule, moved) && route.rule.host !== rule.host && routeFor(present, moved) === route
    );
  });
  const narrow = (wider: Route, path: string): Route => {
    const held = onHost(stricter(narrowed(wider.rule, { host: rule.host, path }), rule));
    const serving = servingPart(wider);
    return serving ? { ...serving, rule: held } : { claims: [], project, rule: held, closed };
  };
  return [narrow(current, rule.path), ...below.map((route) => narrow(route, route.rule.path))];
}

/**
 * Returns a route with only one project's claims, or undefined if that has none. Another project that shares
 * the route must not get the passwords of this one's users.
 */
export function partOf(project: string, route: Route): Route | undefined {
  const claims = route.claims.filter(({ compose }) => compose?.project === project);
  return claims.length === 0 ? undefined : { ...route, project, claims };
}

/** Returns a rule for a part of another's requests, which passes them on in the same way. */
function narrowed(wider: RouteRule, place: Place): RouteRule {
  if (!wider.strip) return { ...wider, ...place };
  return { ...wider, ...place, stripPath: wider.stripPath ?? wider.path };
}

/** Gives a route the users of its last hold, because a failed update returns its units to the earlier ones. */
function withHeldUsers<Ruled extends Route | Hold>(route: Ruled, holds: readonly Hold[]): Ruled {
  if (route.rule.basicAuth === undefined) return route;

  const hold = holds.findLast(
    ({ project, rule }) => project === route.project && routeName(rule) === routeName(route.rule),
  );
  const basicAuth = hold?.rule.basicAuth;
  return basicAuth === undefined ? route : { ...route, rule: { ...route.rule, basicAuth } };
}

/** Tells whether a route would pass requests to a backend that `rule` refuses. */
export function exposes(rule: IngressRule, route: Route): boolean {
  return route.rule.redirect === undefined && lostProtection(rule, route.rule).length > 0;
}

function withClaim(route: Route | undefined, claim: Claim): Route {
  const closed = route?.closed ?? (claim.isUnreadable ? unreadable(claim) : undefined);
  return {
    rule: route ? stricter(route.rule, claim.rule) : claim.rule,
    claims: [...(route?.claims ?? []), claim],
    project: (route?.claims[0] ?? claim).compose?.project,
    ...(closed && { closed }),
  };
}

/** Such claims contradict each other only during a change. Any other must not impose a protection. */
function mayShareRequests(a: Claim, b: Claim): boolean {
  const isSameProject = a.compose !== undefined && a.compose.project === b.compose?.project;
  return a.owner === b.owner || isSameProject || (a.rule.shared && b.rule.shared);
}

function unreadable(claim: Claim): Reason {
  return {
    message: `the file of ${ownerText(claim)} is invalid, or from a newer release`,
    hint: "update all machines, or deploy it again",
  };
}

function heldBy(project: string): Reason {
  return {
    message: `its service in project ${project} was removed with rm, or its deployment has not succeeded yet`,
    hint: `run up or down for the whole project; flotilla compose -p ${project} follow shows the latest deployment`,
  };
}

/** The source always has precedence, even if it declares the name later. */
function copyConflict(
  { copyOf, rule }: Claim | Hold,
  claims: readonly Claim[],
): Reason | undefined {
  if (copyOf === undefined) return undefined;
  const other = claims.find(
    (one) => one.compose?.project === copyOf && hostsOverlap(one.rule.host, rule.host),
  );
  if (other === undefined) return undefined;
  return {
    message: `${copyOf}, the source of this copy, serves ${other.rule.host}`,
    hint: `give the copy another name with flotilla compose up --from ${copyOf} --host NAME`,
  };
}

/** A page under another path of the dashboard's host name could read the logins that browsers store. */
function dashboardConflict(claim: Claim, first: Claim | undefined): Reason | undefined {
  if (first === undefined || first.owner === claim.owner) return undefined;
  const { host } = claim.rule;
  if (first.owner === DASHBOARD_UNIT) {
    const hint = "use another host name, or run flotilla dashboard unexpose";
    return { message: `${host} is the dashboard's host name`, hint, other: first };
  }
  if (claim.owner !== DASHBOARD_UNIT) return undefined;
  const hint = "give the dashboard a host name of its own";
  return { message: `${host} is already served by ${ownerText(first)}`, hint, other: first };
}

function routeConflict(claim: Claim, accepted: readonly Claim[]): Reason | undefined {
  const name = routeName(claim.rule);
  if (accepted.some(({ unit }) => unit === claim.unit)) {
    const lines = composeServiceOf(claim) ? "entries of x-flotilla.ingress" : "Ingress= lines";
    return { message: `${name} is declared twice`, hint: `remove one of the ${lines}` };
  }
  const other = accepted.find(({ owner }) => owner !== claim.owner);
  if (other === undefined) return undefined;
  if (!other.rule.shared || !claim.rule.shared) {
    const message = `${name} is already served by ${ownerText(other)}`;
    return { message, hint: takenHint(claim, other), other };
  }
  const [own, others] = [claim, other].map(({ rule }) => JSON.stringify(optionsOf(rule)));
  if (other.rule.strip === claim.rule.strip && own === others) return undefined;
  const difference = own === others ? "another strip=" : "other options";
  const message = `${ownerText(other)} serves ${name} with ${difference}`;
  return { message, hint: "make them equal", other };
}

function takenHint(claim: Claim, other: Claim): string {
  const { copyOf } = other;
  const remove = removalHint(claim, other);
  // A copy's data is thrown away, so it must not get a share of the requests.
  if (claim.copyOf ?? copyOf) return `use another host or path, or ${remove}`;
  const compose = composeServiceOf(claim);
  const share = compose ? "shared: true" : "shared=yes";
  const hint = `use another host or path, ${remove}, or add ${share} to both to balance over them`;
  // Two projects with the same service are mostly one file with different overrides.
  const isSameFile = compose !== undefined && compose.service === composeServiceOf(other)?.service;
  return isSameFile ? `${hint}. In an override file, "ingress: !override" drops this route` : hint;
}

function removalHint(claim: Claim, { owner, compose, folder }: Claim): string {
  if (folder !== undefined) return `remove it from ${owner} in the folder ${folder}`;
  if (compose === undefined) return `destroy ${owner}`;
  // Between a `down` and the next `up`, a wider route would get the requests.
  return compose.project === claim.compose?.project
    ? `run up with --remove-orphans if it replaces ${compose.service}`
    : `run flotilla compose -p ${compose.project} down ${compose.service}`;
}

/** Instances of one template may differ, as they do during a rolling update. */
function hostConflict(claim: Claim, first: Claim | undefined): Reason | undefined {
  if (first === undefined || tlsText(first.rule) === tlsText(claim.rule)) return undefined;
  if (first.owner === claim.owner && first.unit !== claim.unit) return undefined;
  return {
    message: `${ownerText(first)} serves ${claim.rule.host} with ${tlsText(first.rule)}`,
    hint: "a host name has one certificate: give all of its routes the same TLS options",
    other: first,
  };
}

/** Returns the TLS options of a rule, as they are written. */
export function tlsText({ tls, secrets }: IngressRule): string {
  return secrets === undefined ? `tls=${tls}` : `cert=${secrets.cert} key=${secrets.key}`;
}

/** The rule that decides each host's certificate. */
export function rulesByHost(routes: readonly Route[]): Map<string, IngressRule> {
  return new Map(routes.map(({ rule }) => [rule.host, rule]));
}
