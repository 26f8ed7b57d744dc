import type { Claim } from "./claims.js";
import { lostProtection } from "./protection.js";
import { routeName } from "./route-table.js";

/** Tells whether a claim is that of a template, and not of one of its instances. */
export function isTemplate({ unit }: Claim): boolean {
  return unit.includes("@.");
}

/** Returns the claims of the templates that have no instance. */
export function idleClaims(claims: readonly Claim[]): Claim[] {
  const running = new Set(claims.filter((one) => !isTemplate(one)).map(({ owner }) => owner));
  return claims.filter(({ owner }) => !running.has(owner));
}

/**
 * Removes the claims that templates without instances leave to `successors`. A successor has the same
 * route with all of its protections, as after a change from blue to green. A copy is never one.
 */
export function withoutSuperseded(claims: readonly Claim[], successors: readonly Claim[]): Claim[] {
  const superseded = idleClaims(claims).filter(({ owner, rule }) =>
    successors.some(
      (other) =>
        other.owner !== owner &&
        other.copyOf === undefined &&
        routeName(other.rule) === routeName(rule) &&
        lostProtection(rule, other.rule).length === 0,
    ),
  );
  return claims.filter((claim) => !superseded.includes(claim));
}
