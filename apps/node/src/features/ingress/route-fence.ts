// Of two units that declare one route, the older wins, whichever declared it first. So a route must be
// free when it is written, and no unfinished deployment or rollout may be about to write it either.
import { composeServiceOf } from "@flotilla/client/internal/status";
import { isOneOf } from "@flotilla/internal";
import { NodeError } from "../../errors.js";
import { claimFence } from "../../state/data/claims.js";
import type { RegistryKeys } from "../../state/keys.js";
import { filesAfter, filesBefore } from "../../state/rollouts/rollout-files.js";
import { DASHBOARD_UNIT } from "../../state/units/reserved-units.js";
import type { UnitResolver } from "../../state/units/unit-resolver.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import type { Fence } from "../../state/writes/registry.js";
import { type Claim, claimsIn, ownersOf } from "./claims.js";
import type { ClusterRoutes } from "./cluster-routes.js";
import { idleClaims, withoutSuperseded } from "./idle-templates.js";
import { hostsOverlap, isProtected } from "./protection.js";
import { buildRoutes, type Conflict, routeName } from "./route-table.js";

/** The parts of the daemon that {@link routeFence} uses. */
export interface RouteFenceOptions {
  readonly view: ClusterView;
  readonly keys: RegistryKeys;
  readonly routes: ClusterRoutes;
  /** Returns the routes that unfinished deployments have reserved. */
  readonly reserved: () => readonly Claim[];
}

/** A change that gives routes to units. */
export interface RouteRequest {
  /** See {@link newClaims}. */
  readonly added: readonly Claim[];
  /** Tells whether the change replaces a claim. */
  readonly isOwn: (claim: Claim) => boolean;
  /** The project that the caller is limited to. */
  readonly project: string | undefined;
}

/** Leaves out the claims that their owners have already. A template without instances may still lose its own. */
export function newClaims(routes: ClusterRoutes, wanted: readonly Claim[]): Claim[] {
  if (wanted.length === 0) return [];
  const textOf = ({ owner, rule }: Claim): string => `${owner} ${JSON.stringify(rule)}`;
  const present = routes.claims();
  const idle = new Set(idleClaims(present));
  const held = new Set(present.filter((one) => !idle.has(one)).map(textOf));
  const distinct = new Map(wanted.map((claim) => [textOf(claim), claim]));
  return [...distinct].flatMap(([text, claim]) => (held.has(text) ? [] : claim));
}

/** Returns the present claims that `wanted` must not contradict. */
export function rivalsOf(routes: ClusterRoutes, wanted: readonly Claim[]): Claim[] {
  const present = withoutSuperseded(routes.claims(), wanted);
  if (wanted.some(({ copyOf }) => copyOf !== undefined)) return present;
  // As in the route table, an idle template's open routes lose every conflict, except with a copy.
  const yielding = idleClaims(present).filter(({ rule }) => !isProtected(rule));
  return present.filter((one) => !yielding.includes(one));
}

/** Returns the fence for the write that adds some routes. Throws NodeError if one of them is taken. */
export function routeFence(
  options: RouteFenceOptions,
  { added, isOwn, project }: RouteRequest,
): Fence | undefined {
  if (added.length === 0) return undefined;
  const { view, routes, reserved } = options;
  const present = rivalsOf(routes, added).filter((one) => !isOwn(one));
  const coming = [...reserved(), ...rolloutClaims(view)].filter((one) => !isOwn(one));
  for (const claim of added) {
    const conflict = conflictWith(present, claim);
    if (conflict !== undefined) throw conflictError(conflict, project);
    // These may contradict each other, as a rollout's old and new file do.
    if (!coming.some((other) => conflictWith([other], claim))) continue;
    const cause = `${routeName(claim.rule)} conflicts with a route that an unfinished deployment has reserved`;
    throw new NodeError("bad-unit", `${subjectOf(claim)}: ${cause}`, {
      hint: "use another host or path, or try again when that deployment has ended",
    });
  }
  return claimFence(options, "routes");
}

/** Fences the writes of single units and their rollouts. */
export function unitFence(options: RouteFenceOptions): NonNullable<UnitResolver["fence"]> {
  return (files, { project }) => {
    const wanted = files.flatMap(({ name, content }) => claimsIn(name, content));
    const added = newClaims(options.routes, wanted);
    const owners = ownersOf(added.length > 0 ? files : []);
    return routeFence(options, { added, isOwn: ({ owner }) => owners.has(owner), project });
  };
}

/** Describes a conflict. A caller that is limited to `project` does not learn of another one. */
export function conflictError(
  { claim, other, message, hint }: Conflict,
  project: string | undefined,
): NodeError {
  const subject = subjectOf(claim);
  if (project && other && composeServiceOf(other)?.project !== project) {
    const cause = `${routeName(claim.rule)} conflicts with a route of another project`;
    return new NodeError("bad-unit", `${subject}: ${cause}`, {
      hint: "use another host or path, or ask an admin",
    });
  }
  const isUnitFile = composeServiceOf(claim) === undefined && claim.unit !== DASHBOARD_UNIT;
  const cause = `${isUnitFile ? "Ingress= " : ""}${message}`;
  return new NodeError("bad-unit", `${subject}: ${cause}`, { hint });
}

function subjectOf(claim: Claim): string {
  const compose = composeServiceOf(claim);
  if (claim.unit === DASHBOARD_UNIT) return "cannot expose the dashboard";
  return compose ? `service ${compose.service}` : claim.unit;
}

function conflictWith(others: readonly Claim[], claim: Claim): Conflict | undefined {
  const near = others.filter(({ rule }) => hostsOverlap(rule.host, claim.rule.host));
  return buildRoutes([...near, claim]).conflicts.find((one) => one.claim === claim);
}

/** An unfinished rollout may end with either of its files. */
function rolloutClaims(view: ClusterView): Claim[] {
  return [...view.rollouts]
    .filter(([, { value }]) => isOneOf(value.phase, ["running", "paused", "reverting"]))
    .flatMap(([name, { value }]) => [...filesBefore(value), ...filesAfter(name, value)])
    .filter(({ name }) => view.units.has(name))
    .flatMap(({ name, content }) => claimsIn(name, content));
}
