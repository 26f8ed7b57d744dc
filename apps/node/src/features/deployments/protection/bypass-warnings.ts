/** Warns if a service can be reached in a way that its route's protection does not cover. */

import type { Warning } from "@flotilla/client";
import { requested } from "@flotilla/client/internal";
import { attachmentOf, type PortMapping } from "@flotilla/units";
import { parseUnit } from "../../../state/units/unit-models.js";
import { type Claim, claimsIn, isProtected, ownersOf, routeName } from "../../ingress/index.js";

const LOOPBACK = /^(127\.|::1$)/;

/** Warns of each protected route whose port the same file also opens on the machine. */
export function publishedPortWarnings(unit: string, content: string): Warning[] {
  const protectedClaims = claimsIn(unit, content).filter(({ rule }) => isProtected(rule));
  if (protectedClaims.length === 0) return [];

  const { network, publishedPorts = [] } = attachmentOf(parseUnit(unit, content).model) ?? {};
  return protectedClaims.flatMap(({ rule, compose }) => {
    const service = `service ${compose?.service ?? unit}`;
    const effect = `bypasses the protection of ${routeName(rule)}`;
    if (network === "host" && rule.redirect === undefined) {
      return requested(
        `warning: ${service} uses the machine's network, where port ${rule.port} ${effect}; remove network_mode, or close the port in a firewall`,
      );
    }
    if (publishedPorts.some((mapping) => opensPort(mapping, rule.port))) {
      return requested(
        `warning: ${service} publishes port ${rule.port}, which ${effect}; use expose instead of ports`,
      );
    }
    return [];
  });
}

/** Tells whether a mapping lets other computers reach a container's TCP port. */
function opensPort({ ip = "", container, protocol }: PortMapping, port: number): boolean {
  const isInRange = container.first <= port && port <= container.last;
  return protocol === "tcp" && isInRange && !LOOPBACK.test(ip);
}

/** Warns of each new, open address that replaces the protected ones of the same service and port. */
export function otherAddressWarnings(
  unit: string,
  content: string,
  present: readonly Claim[],
): Warning[] {
  const wanted = claimsIn(unit, content);
  const isNew = ({ rule }: Claim): boolean =>
    !present.some((claim) => routeName(claim.rule) === routeName(rule));
  const added = wanted.filter((claim) => claim.rule.redirect === undefined && isNew(claim));

  return added.flatMap(({ owner, rule }) => {
    const protectsSamePort = (claim: Claim): boolean =>
      claim.owner === owner && claim.rule.port === rule.port && isProtected(claim.rule);
    const replaced = present.find(protectsSamePort);
    if (replaced === undefined || wanted.some(protectsSamePort)) return [];
    return requested(
      `warning: ${routeName(rule)} serves without protection what ${routeName(replaced.rule)} protects now`,
    );
  });
}

/** Warns of each protected route that a file drops, if it opens that route's port on the machine instead. */
export function droppedRouteWarnings(
  unit: string,
  content: string,
  present: readonly Claim[],
): Warning[] {
  const owners = ownersOf([{ name: unit, content }]);
  const wanted = claimsIn(unit, content);
  const isDropped = ({ owner, rule }: Claim): boolean =>
    owners.has(owner) &&
    !wanted.some((one) => one.rule.port === rule.port && isProtected(one.rule));
  const dropped = present.filter(
    (claim) => isProtected(claim.rule) && claim.rule.redirect === undefined && isDropped(claim),
  );
  if (dropped.length === 0) return [];

  const { network, publishedPorts = [] } = attachmentOf(parseUnit(unit, content).model) ?? {};
  const isOpen = ({ rule }: Claim): boolean =>
    network === "host" || publishedPorts.some((mapping) => opensPort(mapping, rule.port));
  const warnings = dropped.filter(isOpen).map(({ rule, compose }) => {
    const port = `port ${rule.port} of service ${compose?.service ?? unit}`;
    return requested(
      `warning: ${port} is open on its machine, and serves without protection what ${routeName(rule)} protects now`,
    );
  });
  // Each replica has a claim.
  return [...new Set(warnings)];
}
