/** Carries the protection of routes from a cluster's last state to an older backup of it. */
import type { Consequence } from "@flotilla/client";
import { consequence } from "@flotilla/client/internal";
import { type IngressRule, parseUnitName } from "@flotilla/units";
import type { Records } from "../../state/records.js";
import { podOf } from "../../state/units/pods.js";
import { parseUnit } from "../../state/units/unit-models.js";
import type { NamedFile } from "../../state/units/unit-resolver.js";
import type { FeatureContext } from "../feature.js";
import { declarationOf, type Ownership, routesOf } from "../projects/index.js";
import { type GuardedClaim, newBypasses, withOpenPorts } from "./bypasses.js";
import { type Claim, claimsIn, ownersOf } from "./claims.js";
import { type ClusterRoutes, holdsIn, inConflictOrder } from "./cluster-routes.js";
import { deployedExposures, type Exposure } from "./exposure.js";
import { hasOtherLogin, hostsOverlap, isProtected } from "./protection.js";
import { closedSince, portsAround } from "./published-ports.js";
import { projectBypasses } from "./reopenings.js";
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
  /** Those of all services of the projects that have a protected route. */
  readonly exposures: readonly Exposure[];
  /** The public ports of all container services: see published-ports.ts. */
  readonly published?: readonly Exposure[];
}

/** The part of a later protection that a unit would bypass with the file from a backup. */
export interface Closure extends SavedProtection {
  readonly project?: string;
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
  /** The records that keep those units from starting unasked, by unit or template. */
  readonly closures: ReadonlyMap<string, Closure>;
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
  const claims = distinctInOrder([...ofUnits, ...ofStopped]);
  const projects = new Set(claims.flatMap(({ compose }) => compose?.project ?? []));
  // The ports of a service that is down are not known, and count as closed.
  const ofDown = unserved.flatMap(({ claim: { compose, rule }, state }) =>
    state === "declared" && projects.has(compose.project) && rule.redirect === undefined
      ? { ...compose, ports: [], usesHostNetwork: false, rules: [rule] }
      : [],
  );
  const exposures = distinctInOrder([...deployedExposures(projects, view), ...ofDown]);
  return { routes, claims, exposures };
}

function distinctInOrder<Item>(items: readonly Item[]): Item[] {
  const byText = new Map(items.map((item) => [JSON.stringify(item), item]));
  return [...byText].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, item]) => item);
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
  const closures = new Map<string, Closure>();
  const closed = files.flatMap((file) => {
    // The containers of a pod follow its desired state.
    if (podOf(file.content) !== undefined) return [];
    const owners = ownersOf([file]);
    const isOwn = ({ owner }: Claim): boolean => owners.has(owner);
    const opened = remaining.filter(({ to }) => to.claims.some(isOwn));
    const [first] = [...opened.map(lostProtectionOf), ...bypassesOf(file, later)];
    if (first === undefined) return [];
    closures.set(parseUnitName(file.name).template ?? file.name, closureOf(file, opened, later));
    return { unit: file.name, reason: first.message };
  });
  const timers = files.flatMap((file) => {
    const job = timedJobOf(file);
    const reason = closed.find(({ unit }) => unit === job)?.reason;
    return reason === undefined
      ? []
      : { unit: file.name, reason: `it starts ${job}, and ${reason}` };
  });
  return { holds, closed: [...closed, ...timers], closures };
}

/** Returns the unit that a timer launches. */
export function timedJobOf({ name, content }: NamedFile): string | undefined {
  return name.endsWith(".timer") ? parseUnit(name, content).model?.timer?.unit : undefined;
}

/** Returns all that a file would serve around the protection of a closure. */
export function closureConsequences(file: NamedFile, closure: Closure): Consequence[] {
  const laterRoutes = closure.routes.map((route) => ({ ...route, claims: [] }));
  const { routes } = buildRoutes(claimsIn(file.name, file.content));
  const opened = transitionsOf(() => true, laterRoutes, routes).filter(isOpening);
  return [...opened.map(lostProtectionOf), ...bypassesOf(file, closure)];
}

/** Takes from `later` the part that concerns a file. Holds cover the routes that it does not open. */
function closureOf(file: NamedFile, opened: readonly Opening[], later: SavedProtection): Closure {
  const project = parseUnit(file.name, file.content).compose?.project;
  const owners = ownersOf([file]);
  const hosts = opened.map(({ place }) => place.host);
  return {
    ...(project && { project }),
    routes: later.routes.filter(({ rule }) => hosts.some((host) => hostsOverlap(host, rule.host))),
    claims: later.claims.filter(
      ({ owner, compose }) => owners.has(owner) || (project && compose?.project === project),
    ),
    exposures: later.exposures.filter((one) => one.project === project),
    published: portsAround(file, later.published ?? []),
  };
}

function bypassesOf(file: NamedFile, later: SavedProtection): Consequence[] {
  const { claims, exposures, published = [] } = later;
  const bypasses = [
    ...newBypasses({ ...file, replaces: undefined, isRestored: true }, claims),
    ...projectBypasses(file, claims, exposures),
  ];
  // Each port is named once, with its most specific cause.
  const subjectOf = ({ name, code }: Consequence): string => name.slice(code.length);
  const named = new Set(bypasses.map(subjectOf));
  return [...bypasses, ...closedSince(file, published).filter((one) => !named.has(subjectOf(one)))];
}

function lostProtectionOf({ place }: Opening): Consequence {
  const address = routeName(place);
  const message = `${address} would lose the protection that it got after the backup`;
  return consequence("unprotected-route", address, message);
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
