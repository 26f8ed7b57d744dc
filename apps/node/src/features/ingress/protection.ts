import { BlockList } from "node:net";
import { isDeepStrictEqual } from "node:util";
import type { IngressOptions, IngressRule } from "@flotilla/units";
import { hostCovers, isProtected } from "../../state/units/route-matching.js";

export { hostCovers, isProtected };

/** Returns the names of a route's protections. */
export function protectionOf({ allow, basicAuth, forwardAuth }: IngressOptions): string[] {
  const options = { allow, "basic-auth": basicAuth, "forward-auth": forwardAuth };
  return Object.entries(options).flatMap(([name, value]) => (value === undefined ? [] : name));
}

/** Returns the protections of `before` that `after` lacks. An `allow` that lets more clients in counts. */
export function lostProtection(before: IngressOptions, after: IngressOptions): string[] {
  const kept = protectionOf(after);
  const isWider = after.allow?.some((range) => !isCoveredBy(range, before.allow ?? []));
  return protectionOf(before).filter(
    (name) => !kept.includes(name) || (name === "allow" && isWider),
  );
}

/** Tells whether both rules require a password, and take their users from different secrets. */
export function hasOtherUsers(a: IngressOptions, b: IngressOptions): boolean {
  return a.basicAuth !== undefined && b.basicAuth !== undefined && a.basicAuth !== b.basicAuth;
}

/** Tells whether two rules have different users or authentication services. One route cannot require both. */
export function hasOtherLogin(a: IngressOptions, b: IngressOptions): boolean {
  const bothAskService = a.forwardAuth !== undefined && b.forwardAuth !== undefined;
  const hasOtherService = bothAskService && !isDeepStrictEqual(a.forwardAuth, b.forwardAuth);
  return hasOtherService || hasOtherUsers(a, b);
}

/** Adds the protections of `other` to a rule. If both have a password or a service, the rule's applies. */
export function stricter(rule: IngressRule, other: IngressOptions): IngressRule {
  const { allow, basicAuth, forwardAuth } = { ...other, ...rule };
  const [ours = [], theirs = []] = [rule.allow ?? allow, other.allow ?? allow];
  const common = [
    ...ours.filter((range) => isCoveredBy(range, theirs)),
    ...theirs.filter((range) => isCoveredBy(range, ours)),
  ];
  return {
    ...rule,
    ...(basicAuth && { basicAuth }),
    ...(forwardAuth && { forwardAuth }),
    ...(allow && { allow: [...new Set(common)] }),
  };
}

/** Two ranges in CIDR notation are either nested or disjoint. */
function isCoveredBy(range: string, ranges: readonly string[]): boolean {
  if (ranges.includes(range)) return true;
  const [address = "", bits] = range.split("/");
  const family = address.includes(":") ? "ipv6" : "ipv4";
  return ranges.some((outer) => {
    const [network = "", prefix] = outer.split("/");
    if (network.includes(":") !== address.includes(":") || Number(prefix) > Number(bits))
      return false;
    const list = new BlockList();
    list.addSubnet(network, Number(prefix), family);
    return list.check(address, family);
  });
}

/** Returns a rule's options: all but its address, port, certificate, `strip` and `shared`. */
export function optionsOf(rule: IngressRule): IngressOptions {
  const { host: _, path: _p, port: _n, tls: _t, secrets: _s, ...flags } = rule;
  const { strip: _strip, shared: _shared, ...options } = flags;
  return options;
}

/** Tells whether `outer` would get the requests of `inner` if that did not exist. */
export function covers(outer: IngressRule, inner: IngressRule): boolean {
  const [above = "", below = ""] = [outer, inner].map(({ path }) =>
    path.toLowerCase().replace(/\/?$/, "/"),
  );
  if (outer.host === inner.host) return below !== above && below.startsWith(above);
  const overlaps = below.startsWith(above) || above.startsWith(below);
  return overlaps && hostCovers(outer.host, inner.host);
}

/** Tells whether some request matches both host names. */
export function hostsOverlap(a: string, b: string): boolean {
  return hostCovers(a, b) || hostCovers(b, a);
}
