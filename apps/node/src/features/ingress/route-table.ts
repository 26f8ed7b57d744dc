import type { IngressRule } from "@flotilla/units";
import { isProtected, optionsOf } from "./protection.js";

/** One `Ingress=` line of one unit. */
export interface Claim {
  readonly unit: string;
  /** The unit's template, or the unit itself if it has none. */
  readonly owner: string;
  readonly rule: IngressRule;
}

/**
 * A host name and path prefix, with the accepted claims. `rule` is that of the oldest, but
 * during a rolling update a protected rule takes precedence.
 */
export interface Route {
  readonly rule: IngressRule;
  readonly claims: readonly Claim[];
}

/** A claim that contradicts an older one. */
export interface Conflict {
  readonly claim: Claim;
  readonly message: string;
  readonly hint: string;
}

/** The result of {@link buildRoutes}. */
export interface RouteTable {
  /** In matching order: exact hosts before wildcards, then by host, longest path first. */
  readonly routes: readonly Route[];
  readonly conflicts: readonly Conflict[];
}

/** Identifies a route. Caddy matches paths without regard to case. */
export function routeName({ host, path }: IngressRule): string {
  return path === "/" ? host : `${host}${path.toLowerCase()}`;
}

/** Groups claims into routes. They must be ordered oldest first, because the older claim wins a conflict. */
export function buildRoutes(claims: readonly Claim[]): RouteTable {
  const routes = new Map<string, { rule: IngressRule; claims: Claim[] }>();
  const firstOfHost = new Map<string, Claim>();
  const conflicts: Conflict[] = [];
  for (const claim of claims) {
    const { rule } = claim;
    const route = routes.get(routeName(rule)) ?? { rule, claims: [] };
    const conflict =
      routeConflict(claim, route.claims) ?? hostConflict(claim, firstOfHost.get(rule.host));
    if (conflict !== undefined) {
      conflicts.push({ claim, ...conflict });
      continue;
    }
    route.claims.push(claim);
    if (isProtected(rule) && !isProtected(route.rule)) route.rule = rule;
    routes.set(routeName(rule), route);
    if (!firstOfHost.has(rule.host)) firstOfHost.set(rule.host, claim);
  }
  return { routes: [...routes.values()].sort(byMatchingOrder), conflicts };
}

type Reason = Omit<Conflict, "claim">;

function routeConflict(claim: Claim, accepted: readonly Claim[]): Reason | undefined {
  const name = routeName(claim.rule);
  if (accepted.some(({ unit }) => unit === claim.unit)) {
    return { message: `${name} is declared twice`, hint: "remove one of the Ingress= lines" };
  }
  const other = accepted.find(({ owner }) => owner !== claim.owner);
  if (other === undefined) return undefined;
  if (!other.rule.shared || !claim.rule.shared) {
    return {
      message: `${name} is already served by ${other.owner}`,
      hint: `use another host or path, destroy ${other.owner}, or add shared=yes to both to balance over them`,
    };
  }
  const [own, others] = [claim, other].map(({ rule }) => JSON.stringify(optionsOf(rule)));
  if (other.rule.strip === claim.rule.strip && own === others) return undefined;
  const difference = own === others ? "another strip=" : "other options";
  return { message: `${other.owner} serves ${name} with ${difference}`, hint: "make them equal" };
}

/** Instances of one template may differ, as they do during a rolling update. */
function hostConflict(claim: Claim, first: Claim | undefined): Reason | undefined {
  if (first === undefined || tlsText(first.rule) === tlsText(claim.rule)) return undefined;
  if (first.owner === claim.owner && first.unit !== claim.unit) return undefined;
  return {
    message: `${first.owner} serves ${claim.rule.host} with ${tlsText(first.rule)}`,
    hint: "a host name has one certificate: give all of its Ingress= lines the same TLS options",
  };
}

/** Returns the TLS options of a rule, as they are written. */
export function tlsText({ tls, secrets }: IngressRule): string {
  return secrets === undefined ? `tls=${tls}` : `cert=${secrets.cert} key=${secrets.key}`;
}

function byMatchingOrder({ rule: a }: Route, { rule: b }: Route): number {
  const byName = (x: string, y: string): number => Number(x > y) - Number(x < y);
  return (
    Number(a.host.startsWith("*")) - Number(b.host.startsWith("*")) ||
    byName(a.host, b.host) ||
    b.path.length - a.path.length ||
    byName(a.path, b.path)
  );
}

/** The rule that decides each host's certificate. */
export function rulesByHost(routes: readonly Route[]): Map<string, IngressRule> {
  return new Map(routes.map(({ rule }) => [rule.host, rule]));
}
