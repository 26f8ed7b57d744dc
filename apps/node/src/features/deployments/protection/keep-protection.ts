/** Transforms the definitions of a rollback, so that it brings back neither an open path nor a removed user. */
import { isDeepStrictEqual } from "node:util";
import type { IngressOptions, IngressRule } from "@flotilla/units";
import {
  mapSettings,
  type RouteSetting,
  ruleOf,
  type SettingOption,
  type UnitDefinition,
} from "@flotilla/units/internal";
import { isOpenRedirect } from "../../../state/units/route-matching.js";
import {
  buildRoutes,
  claimsOfDefinition,
  exposes,
  type Hold,
  isProtected,
  type Route,
  routeFor,
  routeName,
  stricter,
} from "../../ingress/index.js";
import type { RouteEntry } from "../../projects/index.js";

interface Service {
  readonly definition: UnitDefinition;
}

/** A protected path that a revision lacks. */
interface MissingPath {
  readonly rule: IngressRule;
  /** The name of the revision's route that would get its requests. */
  readonly widerRoute: string;
}

const PROTECTION_OPTIONS = ["allow", "basic-auth", "forward-auth", "auth-headers", "sign-in"];

/**
 * Gives the services of an earlier revision the protections that their paths have `today`. A protected
 * path that the revision lacks becomes a route of the service that would get its requests. It is a
 * pure function.
 */
export function keepProtection<Restored extends Service>(
  services: readonly Restored[],
  today: readonly Route[],
): Restored[] {
  const missing = findMissingPaths(routesIn(services), today);

  return services.map((service) => {
    const definition = mapSettings(service.definition, (setting) =>
      setting.type === "route" ? protectedRoutes(setting, today, missing) : setting,
    );
    return definition === service.definition ? service : { ...service, definition };
  });
}

/** Returns today's protected paths that a wider restored route would expose, if that one can be copied. */
function findMissingPaths(restored: readonly Route[], today: readonly Route[]): MissingPath[] {
  return today.flatMap(({ rule, claims }) => {
    const route = routeFor(restored, rule);
    if (route === undefined || !exposes(rule, route)) return [];

    const widerRoute = routeName(route.rule);
    // A line that strips its own prefix would strip more with the longer path.
    const canCopy = !route.rule.strip || route.rule.path === "/";
    if (widerRoute === routeName(rule) || !canCopy) return [];

    // The clients of another service must not reach this one, unless its own route admits them.
    const isSameService = claims.some(({ owner }) => owner === route.claims[0]?.owner);
    if (isSameService) return { rule, widerRoute };

    const widerRule = { ...route.rule, ...routeFor(today, route.rule)?.rule };
    const place = { host: rule.host, path: rule.path };
    return { rule: stricter({ ...widerRule, ...place }, rule), widerRoute };
  });
}

/** Returns a restored route with today's protection, followed by one for each missing path below it. */
function protectedRoutes(
  route: RouteSetting,
  today: readonly Route[],
  missing: readonly MissingPath[],
): RouteSetting[] {
  const rule = ruleOf(route);
  if (rule === undefined || rule.redirect !== undefined) return [route];

  const todaysRule = { ...rule, ...routeFor(today, rule)?.rule };
  const isUnchanged = isDeepStrictEqual(protectionOptions(todaysRule), protectionOptions(rule));
  const below = missing
    .filter(({ widerRoute }) => widerRoute === routeName(rule))
    .map((path) => narrowerRoute(route, { ...rule, ...path.rule }));
  return [isUnchanged ? route : withProtection(route, todaysRule), ...below];
}

/** Returns the routes that some services declare. */
export function routesIn(services: readonly Service[]): readonly Route[] {
  return buildRoutes(services.flatMap(({ definition }) => claimsOfDefinition(definition))).routes;
}

/**
 * Returns a project's last routes for the addresses that have none `today`, as after `rm` or `down`,
 * and its protected ones that have become redirects. They take precedence over those redirects.
 * `holds` are the project's, and add their protections.
 */
export function formerRoutes(
  project: string,
  today: readonly Route[],
  entries: readonly RouteEntry[],
  holds: readonly Hold[],
): readonly Route[] {
  const unserved = entries.filter((entry) => {
    const present = routeFor(today, entry.rule);
    return !isOpenRedirect(entry) && (present === undefined || isOpenRedirect(present));
  });
  const claims = unserved.map(({ service, rule }) => ({
    unit: service,
    owner: service,
    rule,
    compose: { project, service },
  }));

  // Only with the holds is it known which routes were protected, and so outrank a redirect.
  return buildRoutes(claims, holds).routes.filter(({ rule }) => {
    const present = routeFor(today, rule);
    if (present === undefined) return true;
    return isOpenRedirect(present) && present.project === project && isProtected(rule);
  });
}

/** Returns the rules that {@link keepProtection} has written. */
export function keptRoutes(given: readonly Service[], kept: readonly Service[]): IngressRule[] {
  const rulesIn = (services: readonly Service[]): IngressRule[] =>
    services.flatMap(({ definition }) => claimsOfDefinition(definition)).map(({ rule }) => rule);
  const keyOf = (rule: IngressRule): string =>
    JSON.stringify([routeName(rule), protectionOptions(rule)]);
  const before = new Set(rulesIn(given).map(keyOf));
  return rulesIn(kept).filter((rule) => isProtected(rule) && !before.has(keyOf(rule)));
}

/** Returns a copy of a wider route, with the address and the protection of `rule`. */
function narrowerRoute(wider: RouteSetting, rule: IngressRule): RouteSetting {
  const options = wider.options.filter(({ name }) => name !== "strip");
  const path = rule.path === "/" ? "" : rule.path;
  return withProtection({ ...wider, host: rule.host, path, options }, rule);
}

function withProtection(route: RouteSetting, rule: IngressOptions): RouteSetting {
  const others = route.options.filter(({ name }) => !PROTECTION_OPTIONS.includes(name));
  return { ...route, options: [...others, ...protectionOptions(rule)] };
}

/** Returns a rule's protection as the options of a route. */
function protectionOptions({
  allow,
  basicAuth,
  forwardAuth: auth,
}: IngressOptions): SettingOption[] {
  const options = {
    "basic-auth": basicAuth,
    // An empty list admits nobody. It is written as `::`, an address that no client has.
    allow: allow && (allow.join() || "::"),
    "forward-auth": auth && `${auth.unit}:${auth.port}${auth.uri.replaceAll("%", "%%")}`,
    "auth-headers": auth?.headers.join(),
    "sign-in": auth?.signIn,
  };
  return Object.entries(options).flatMap(([name, value]) => (value ? { name, value } : []));
}
