/** Rewrites the files of a rollback, so that it brings back neither an open path nor a removed user. */
import { splitPins, withPins } from "@flotilla/client/internal";
import type { IngressOptions, IngressRule } from "@flotilla/units";
import { isOpenRedirect } from "../../../state/units/route-matching.js";
import {
  buildRoutes,
  claimsIn,
  exposes,
  type Hold,
  type IngressLine,
  ingressLines,
  isProtected,
  type Route,
  routeFor,
  routeName,
  stricter,
} from "../../ingress/index.js";
import type { RouteEntry } from "../../projects/index.js";

interface UnitFile {
  readonly unit: string;
  readonly content: string;
}

/** A protected path that a revision lacks. */
interface MissingPath {
  readonly rule: IngressRule;
  /** The name of the revision's route that would get its requests. */
  readonly widerRoute: string;
}

const PROTECTION_WORD = /^"?(allow|basic-auth|forward-auth|auth-headers|sign-in)=/;

/**
 * Gives the files of an earlier revision the protections that their paths have `today`. A protected
 * path that the revision lacks becomes a route of the service that would get its requests. It is a
 * pure function.
 */
export function keepProtection<File extends UnitFile>(
  files: readonly File[],
  today: readonly Route[],
): File[] {
  const missing = findMissingPaths(routesIn(files), today);

  return files.map((file) => {
    const { source, pins } = splitPins(file.content);
    let text = source;
    // Going backwards keeps the offsets of the remaining lines valid.
    for (const line of ingressLines(source).reverse()) {
      const values = protectedValues(line, today, missing);
      if (values === undefined) continue;

      const replacement = values.map((value) => `Ingress=${value}\n`).join("");
      text = text.slice(0, line.start) + replacement + text.slice(line.end);
    }
    return text === source ? file : { ...file, content: withPins(text, pins) };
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

/**
 * Returns the values that replace a restored line: its own with today's protection, and one for each missing
 * path below it. Returns undefined if the line stays.
 */
function protectedValues(
  { words, rule }: IngressLine,
  today: readonly Route[],
  missing: readonly MissingPath[],
): string[] | undefined {
  if (rule === undefined || rule.redirect !== undefined) return undefined;

  const todaysRule = routeFor(today, rule)?.rule;
  const protection = protectionWords({ ...rule, ...todaysRule });
  const isUnchanged = protection.join() === protectionWords(rule).join();
  const pathsBelow = missing.filter(({ widerRoute }) => widerRoute === routeName(rule));
  if (isUnchanged && pathsBelow.length === 0) return undefined;

  const otherWords = words.filter((word) => !PROTECTION_WORD.test(word));
  const ownWords = isUnchanged ? words : [...otherWords, ...protection];
  const added = pathsBelow.map((path) => narrowerLine(otherWords, rule, path.rule));
  return [ownWords.join(" "), ...added];
}

/** Returns the routes that some unit files declare. */
export function routesIn(files: readonly UnitFile[]): readonly Route[] {
  return buildRoutes(files.flatMap(({ unit, content }) => claimsIn(unit, content))).routes;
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
export function keptRoutes(given: readonly UnitFile[], kept: readonly UnitFile[]): IngressRule[] {
  const rulesIn = (files: readonly UnitFile[]): IngressRule[] =>
    files.flatMap(({ unit, content }) => claimsIn(unit, content)).map(({ rule }) => rule);
  const textOf = (rule: IngressRule): string => `${routeName(rule)} ${protectionWords(rule)}`;
  const before = new Set(rulesIn(given).map(textOf));
  return rulesIn(kept).filter((rule) => isProtected(rule) && !before.has(textOf(rule)));
}

/** Returns a copy of a wider route's line, with the address and the protection of `rule`. */
function narrowerLine(words: readonly string[], wider: IngressRule, rule: IngressRule): string {
  const address = rule.path === "/" ? rule.host : rule.host + rule.path;
  const options = words.slice(1).filter((word) => !/^"?strip=/.test(word));
  return [address, ...options, ...protectionWords({ ...wider, ...rule })].join(" ");
}

/** Returns a rule's protection as options of `Ingress=`. */
function protectionWords({ allow, basicAuth, forwardAuth: auth }: IngressOptions): string[] {
  const options = {
    "basic-auth": basicAuth,
    // An empty list admits nobody. It is written as `::`, an address that no client has.
    allow: allow && (allow.join() || "::"),
    "forward-auth": auth && `${auth.unit}:${auth.port}${auth.uri.replaceAll("%", "%%")}`,
    "auth-headers": auth?.headers.join(),
    "sign-in": auth?.signIn,
  };
  return Object.entries(options).flatMap(([name, value]) => (value ? `${name}=${value}` : []));
}
