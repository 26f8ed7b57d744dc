/** Finds the ways to reach a service that its route's protection does not cover. */
import type { Consequence, Warning } from "@flotilla/client";
import { consequence, requested } from "@flotilla/client/internal";
import { attachmentOf } from "@flotilla/units/internal";
import { podOf } from "../../state/units/pods.js";
import { parseUnit } from "../../state/units/unit-models.js";
import type { NamedFile } from "../../state/units/unit-resolver.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { type Claim, claimsIn, ownersOf } from "./claims.js";
import { publicPortsOf, publishes } from "./exposure.js";
import { isProtected } from "./protection.js";
import { routeName } from "./route-table.js";

/** A file that is about to be written. */
export interface FileChange extends NamedFile {
  /** The file that it replaces. */
  readonly replaces: string | undefined;
  /** It comes from an earlier revision, so the user has not written its ports just now. */
  readonly isRestored: boolean;
}

/** A claim whose protection a file must not bypass. */
export interface GuardedClaim extends Claim {
  /** Its service also opens the route's port on the machine. By default, the replaced file tells that. */
  readonly isPortOpen?: boolean;
}

/** Adds to the protected claims whether their units open their ports. A failed update leaves a template behind. */
export function withOpenPorts(claims: readonly Claim[], view: ClusterView): GuardedClaim[] {
  return claims.map((claim) => {
    if (!protectsPort(claim)) return claim;
    const name = podOf(view.units.get(claim.unit)?.value.content)?.unit ?? claim.unit;
    const content = view.units.get(name)?.value.content;
    if (content === undefined) return claim;
    return { ...claim, isPortOpen: opensPort({ name, content }, claim.rule.port) };
  });
}

/** Warns of each protected route whose port the same file also opens on the machine. */
export function publishedPortWarnings({ name, content }: NamedFile): Warning[] {
  return claimsIn(name, content)
    .filter(({ rule }) => protectsPort({ rule }) && opensPort({ name, content }, rule.port))
    .map(({ rule, compose }) => {
      const service = `service ${compose?.service ?? name}`;
      const effect = `bypasses the protection of ${routeName(rule)}`;
      return requested(
        attachmentOf(parseUnit(name, content).model)?.network === "host"
          ? `warning: ${service} uses the machine's network, where port ${rule.port} ${effect}; remove network_mode, or close the port in a firewall`
          : `warning: ${service} publishes port ${rule.port}, which ${effect}; use expose instead of ports`,
      );
    });
}

/** Returns the addresses and ports at which a file newly serves without protection what `present` protects. */
export function newBypasses(file: FileChange, present: readonly GuardedClaim[]): Consequence[] {
  const { name, content, replaces, isRestored } = file;
  const guarded = present.filter(protectsPort);
  if (guarded.length === 0) return [];

  const wanted = claimsIn(name, content);
  const isNew = ({ rule }: Claim): boolean =>
    !present.some((claim) => routeName(claim.rule) === routeName(rule));

  return guarded.filter(claimsOfFile(file)).flatMap(({ rule, compose, isPortOpen }) => {
    const { port } = rule;
    const onPort = wanted.filter((claim) => claim.rule.port === port && !claim.rule.redirect);
    const staysProtected = onPort.some(protectsPort);
    const effect = `would serve without protection what ${routeName(rule)} protects now`;

    const addresses = staysProtected ? [] : onPort.filter(isNew).map((one) => routeName(one.rule));
    const found = addresses.map((address) =>
      consequence("unprotected-route", address, `${address} ${effect}`),
    );

    // A file that has both the protection and the port asks for both.
    const wasOpen =
      isPortOpen ?? (replaces !== undefined && opensPort({ name, content: replaces }, port));
    if (wasOpen || !opensPort(file, port) || (staysProtected && !isRestored)) return found;
    const service = compose?.service ?? name;
    const message = `port ${port} of service ${service} ${effect}`;
    return [...found, consequence("unprotected-route", `${service}:${port}`, message)];
  });
}

/** Returns a test for the claims that a file replaces. Those of a project that is down name only a service. */
function claimsOfFile(file: NamedFile): (claim: Claim) => boolean {
  const owners = ownersOf([file]);
  const { compose: own } = parseUnit(file.name, file.content);
  return ({ owner, compose }) =>
    owners.has(owner) ||
    (own !== undefined && compose?.project === own.project && compose.service === own.service);
}

function protectsPort({ rule }: Pick<Claim, "rule">): boolean {
  return isProtected(rule) && rule.redirect === undefined;
}

/** Tells whether a file lets other computers reach a container's TCP port. */
function opensPort(file: NamedFile, port: number): boolean {
  return publishes(publicPortsOf(file), port);
}
