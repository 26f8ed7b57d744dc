/** Carries the protection of routes from a cluster's last state to an older backup of it. */
import type { IngressRule } from "@flotilla/units";
import type { Records } from "../../state/records.js";
import { podOf } from "../../state/units/pods.js";
import type { FeatureContext } from "../feature.js";
import { declarationOf, type Ownership, routesOf } from "../projects/index.js";
import { type GuardedClaim, newBypasses, withOpenPorts } from "./bypasses.js";
import { type Claim, claimsIn, ownersOf } from "./claims.js";
import { type ClusterRoutes, holdsIn, inConflictOrder } from "./cluster-routes.js";
import { hasOtherLogin, hostsOverlap, isProtected } from "./protection.js";
import { type Transition, transitionsOf } from "./route-changes.js";
import {
  buildRoutes,
  byMatchingOrder,
  exposes,
  type Route,
  routeFor,
  routeName,
} from "./route-table.js";

type HoldRecord = Records["ingressHold"];

/** The protected routes of a cluster. It does not change with the images or the replicas of their services. */
export interface SavedProtection {
  /** In matching order, with the open routes that share their host names. */
  readonly routes: readonly Pick<Route, "rule" | "project">[];
  /** All claims of the services that have a protected one. */
  readonly claims: readonly GuardedClaim[];
}

/** The records of a saved store that decide its routes. */
export interface SavedRoutes {
  readonly units: ReadonlyMap<string, { readonly content: string }>;
  readonly holds: ReadonlyMap<string, HoldRecord>;
  readonly projects: ReadonlySet<string>;
}

/** The changes that give a saved store a later protection. */
export interface Closing {
  /** The records to write, by project. */
  readonly holds: ReadonlyMap<string, HoldRecord>;
  /** The units that must not run, because no hold covers what they would serve. */
  readonly closed: readonly { readonly unit: string; readonly reason: string }[];
}

/** Returns the cluster's present protection. A service that is down counts with the routes that it had last. */
export function savedProtection(
  cluster: ClusterRoutes,
  source: Pick<FeatureContext, "view" | "models"> & { readonly ownership: Ownership },
): SavedProtection {
  const { view } = source;
  const present = cluster.table().routes;
  const unserved = [...view.records.project.keys()]
    .sort()
    .flatMap((project) =>
      routesOf(declarationOf(project, source)).map(({ service, rule, state }) => ({
        claim: { unit: service, owner: service, rule, compose: { project, service } },
        state,
      })),
    )
    .filter(({ claim }) => routeFor(present, claim.rule) === undefined);
  const former = buildRoutes(unserved.map(({ claim }) => claim)).routes;

  const all = [...present, ...former].sort(byMatchingOrder);
  const hosts = all.flatMap(({ rule }) => (isProtected(rule) ? rule.host : []));
  const routes = all
    .filter(({ rule }) => hosts.some((host) => hostsOverlap(host, rule.host)))
    .map(({ rule, project }) => ({ rule, project }));

  const declared = cluster.claims();
  const guarded = new Set(declared.flatMap(({ owner, rule }) => (isProtected(rule) ? owner : [])));
  const ofUnits = withOpenPorts(declared, view)
    .filter(({ owner }) => guarded.has(owner))
    .map((claim) => ({ ...claim, unit: claim.owner, compose: serviceOf(claim) }));
  const ofStopped = unserved.flatMap(({ claim, state }) =>
    state === "declared" && hosts.includes(claim.rule.host) ? claim : [],
  );
  const byText = new Map([...ofUnits, ...ofStopped].map((one) => [JSON.stringify(one), one]));
  const claims = [...byText].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, claim]) => claim);
  return { routes, claims };
}

function serviceOf({ compose }: Claim): Claim["compose"] {
  return compose && { project: compose.project, service: compose.service };
}

/** Decides how a saved store serves nothing with less protection than `later` has. It is a pure function. */
export function closeRoutes(later: SavedProtection, saved: SavedRoutes): Closing {
  const files = [...saved.units].map(([name, { content }]) => ({ name, content }));
  const claims = inConflictOrder(files.flatMap(({ name, content }) => claimsIn(name, content)));
  const laterRoutes = later.routes.map((route) => ({ ...route, claims: [] }));
  const holds = new Map<string, HoldRecord>();
  const openings = (): Opening[] => {
    const { routes } = buildRoutes(claims, holdsIn(new Map([...saved.holds, ...holds])));
    return transitionsOf(() => true, laterRoutes, routes).filter(isOpening);
  };

  for (const opening of openings()) {
    const { project } = opening.to;
    if (project === undefined || !saved.projects.has(project)) continue;
    holds.set(project, withHeld(holds.get(project) ?? saved.holds.get(project), opening));
  }

  const remaining = openings();
  const closed = files.flatMap((file) => {
    // The containers of a pod follow its desired state.
    if (podOf(file.content) !== undefined) return [];
    const owners = ownersOf([file]);
    const isOwn = ({ owner }: Claim): boolean => owners.has(owner);
    const opened = remaining.find(({ to }) => to.claims.some(isOwn));
    const [bypass] = newBypasses({ ...file, replaces: undefined, isRestored: true }, later.claims);
    const reason = opened
      ? `${routeName(opened.place)} would lose the protection that it got after the backup`
      : bypass?.message;
    return reason === undefined ? [] : { unit: file.name, reason };
  });
  return { holds, closed };
}

type Opening = Transition & { readonly to: Route };

function isOpening(transition: Transition): transition is Opening {
  const { from, to } = transition;
  if (to === undefined || to.closed !== undefined || to.rule.redirect !== undefined) return false;
  return exposes(from.rule, to) || hasOtherLogin(from.rule, to.rule);
}

/** Adds a rule that lasts until a deployment states the route. The restored service serves behind it. */
function withHeld(known: HoldRecord | undefined, { place, from, to }: Opening): HoldRecord {
  const { basicAuth: _users, forwardAuth: _service, ...withoutLogin } = from.rule;
  // A project must not get the passwords of another's users, so such a route admits nobody.
  const protection = from.project === to.project ? from.rule : { ...withoutLogin, allow: [] };
  const rule: IngressRule = { ...protection, ...place };
  const { earlier = [], newRoutes = [], earlierNewRoutes = [] } = known ?? {};
  const added = routeName(to.rule) === routeName(place) ? [] : [routeName(place)];
  return {
    deployment: "",
    rules: [],
    ...known,
    earlier: [...earlier, rule],
    newRoutes: [...newRoutes, ...added],
    earlierNewRoutes: [...earlierNewRoutes, ...added],
  };
}
