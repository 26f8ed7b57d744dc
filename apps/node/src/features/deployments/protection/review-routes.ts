import type { Consequence, RouteChange } from "@flotilla/client";
import { consequence } from "@flotilla/client/internal";
import type { IngressRule } from "@flotilla/units";
import { withContainers } from "../../../state/units/pods.js";
import {
  buildRoutes,
  byMatchingOrder,
  type Claim,
  claimsOfDefinition,
  compareRoutes,
  exposes,
  type Hold,
  isProtected,
  newProtectedRules,
  type Route,
  riskyChanges,
  routeFor,
  routeName,
  rulesToHold,
  type Transition,
  withoutSuperseded,
} from "../../ingress/index.js";
import type { PlanRequest } from "../plan/index.js";
import { destroyedUnits, type Program } from "../plan/program.js";
import type { ProjectState } from "../plan/project-state.js";

/** The cluster's routes before a deployment. */
export interface PresentRoutes {
  /** The `Ingress=` lines of all units, from which `routes` are built. */
  readonly claims: readonly Claim[];
  readonly routes: readonly Route[];
  /** The project's last routes for the addresses that have none now, or only a redirect. */
  readonly former: readonly Route[];
  /** The holds that the deployment does not decide about. Some may be its project's. */
  readonly holds: readonly Hold[];
  /** The other holds, which the deployment replaces with its own. */
  readonly replacedHolds: readonly Hold[];
  /** The names of the new routes that earlier deployments have left, and that the request does not state. */
  readonly unstatedNewRoutes: readonly string[];
}

/** The effect of a program on the cluster's routes. */
export interface RouteReview {
  /** The paths that lose a protection, or go to another project. */
  readonly changes: readonly RouteChange[];
  /** Those of the changes that the request must accept. */
  readonly consequences: readonly Consequence[];
  /** The texts of the others. */
  readonly notes: readonly string[];
  readonly held: HeldRules;
}

/** The protections that apply although no unit declares them: see holds.ts. */
export interface HeldRules {
  /** These apply until the deployment has succeeded. */
  readonly rules: readonly IngressRule[];
  /** An earlier deployment has failed to deploy these, or `rm` removes their service. They outlast this one. */
  readonly earlier: readonly IngressRule[];
  /** The names of the routes, protected or not, whose requests a wider route has had so far. */
  readonly newRoutes: readonly string[];
  /** Those of `newRoutes` that this deployment does not decide about. They outlast it. */
  readonly earlierNewRoutes: readonly string[];
}

/** The facts about a request that its program does not show. */
interface RequestFacts {
  readonly action: PlanRequest["action"];
  /** It is an update, or the rollback of an automatic one. */
  readonly statesNoRoutes: boolean;
  /** The source project, if this one is a copy. */
  readonly copyOf: string | undefined;
}

/** Compares the route table before and after a program. It is a pure function. */
export function reviewRoutes(
  program: Program,
  { project, units }: Pick<ProjectState, "project" | "units">,
  present: PresentRoutes,
  { action, statesNoRoutes, copyOf }: RequestFacts,
): RouteReview {
  const withPodMembers = (name: string): string[] => {
    const model = units.find((unit) => unit.name === name)?.model;
    return model ? withContainers(model).map((member) => member.name.name) : [name];
  };

  // Afterwards, the claims are those of untouched units and those of the program's files.
  const destroyed = new Set(destroyedUnits(program).flatMap(withPodMembers));
  const rewritten = Object.keys(program.files).flatMap(withPodMembers);
  const touched = new Set([...destroyed, ...rewritten]);
  const staying = present.claims.filter(
    ({ unit, owner }) => !touched.has(unit) && !touched.has(owner),
  );
  const written = claimsOfFiles(program.files, copyOf);
  const claimsAfter = [...withoutSuperseded(staying, written), ...written];

  // A hold of this project ends if one of the files declares its route. An automatic update ends none,
  // because it writes the file from before the hold again.
  const declared = new Set(statesNoRoutes ? [] : written.map(({ rule }) => routeName(rule)));
  const holdsAfter = present.holds.filter(
    (hold) => hold.project !== project || !declared.has(routeName(hold.rule)),
  );

  // `rm` removes only containers, so the protections of their services become holds. They come
  // first, because the last hold decides a route's users.
  if (action === "rm") {
    for (const { owner, rule } of present.claims) {
      if (destroyed.has(owner) && isProtected(rule)) holdsAfter.unshift({ project, rule, copyOf });
    }
  }
  const after = buildRoutes(claimsAfter, holdsAfter).routes;

  // Hold the protections that move or go, and the new ones. One that only a hold provides so far is
  // still new, because this deployment replaces that hold.
  const leaving = rulesToHold(compareRoutes(project, present.routes, after), destroyed);
  const routesOfUnits = buildRoutes(present.claims).routes;
  const added = newProtectedRules(project, routesOfUnits, after);
  // An earlier update may still revert to a file without the protection that this deployment keeps.
  const continued = present.replacedHolds
    .map(({ rule }) => rule)
    .filter((rule) => isKeptBy(routeFor(after, rule), rule));
  const lasting = holdsAfter.filter((hold) => hold.project === project);

  const rulesAfter = after.filter((route) => route.project === project).map(({ rule }) => rule);
  const stillNew = present.routes.filter((route) => route.project === project && route.former);
  const namesAfter = new Set(rulesAfter.map(routeName));
  const earlierNewRoutes = new Set([
    ...present.unstatedNewRoutes.filter((name) => namesAfter.has(name) && !declared.has(name)),
    ...lasting.filter(({ isNew }) => isNew).map(({ rule }) => routeName(rule)),
  ]);
  const newRules = [
    ...rulesAfter.filter((rule) => isServedByWiderRoute(rule, present.routes)),
    ...stillNew.map(({ rule }) => rule),
  ];
  const held = {
    rules: distinct([...continued, ...leaving, ...added]),
    earlier: distinct(lasting.map(({ rule }) => rule)),
    newRoutes: [...new Set([...newRules.map(routeName), ...earlierNewRoutes])],
    earlierNewRoutes: [...earlierNewRoutes],
  };

  const before = [...present.former, ...present.routes].sort(byMatchingOrder);
  const transitions = compareRoutes(project, before, after);
  return { changes: riskyChanges(transitions), ...classify(transitions, project, action), held };
}

/** Tells whether a route has all protections of a rule, with the same users. */
function isKeptBy(route: Route | undefined, rule: IngressRule): boolean {
  if (route === undefined || route.rule.redirect !== undefined || exposes(rule, route))
    return false;
  return rule.basicAuth === undefined || rule.basicAuth === route.rule.basicAuth;
}

/** Tells whether a rule's requests go to a service that declares a shorter path or a wildcard. */
function isServedByWiderRoute(rule: IngressRule, routes: readonly Route[]): boolean {
  const [claim] = routeFor(routes, rule)?.claims ?? [];
  return claim !== undefined && routeName(claim.rule) !== routeName(rule);
}

/** Returns the claims in a program's files. These do not yet say whether their project is a copy. */
export function claimsOfFiles(files: Program["files"], copyOf: string | undefined): Claim[] {
  return Object.values(files)
    .flatMap(claimsOfDefinition)
    .map((claim) => ({ ...claim, copyOf }));
}

/** Removes duplicates. It keeps the last of each, because the last hold decides a route's users. */
function distinct(rules: readonly IngressRule[]): IngressRule[] {
  const texts = rules.map((rule) => JSON.stringify(rule));
  return rules.filter((rule, index) => texts.lastIndexOf(JSON.stringify(rule)) === index);
}

/** Classes the risky transitions. No text names the other project, which a limited caller must not learn. */
function classify(
  transitions: readonly Transition[],
  project: string,
  action: RequestFacts["action"],
): Pick<RouteReview, "consequences" | "notes"> {
  const consequences: Consequence[] = [];
  const notes: string[] = [];
  for (const transition of transitions) {
    const [change] = riskyChanges([transition]);
    const { from, to } = transition;
    if (change === undefined || to === undefined) continue;
    const address = routeName(change);

    // A copy only borrows its addresses, and must be able to expire.
    const leavesCopy = change.changesProject && from.claims.some(({ copyOf }) => !!copyOf);
    if (change.loses.length > 0 && !leavesCopy) {
      const message = `${address} loses its protection (${change.loses.join(", ")})`;
      consequences.push(consequence("unprotected-route", address, message));
    }
    if (!change.changesProject) continue;

    // A file asks for the narrower route that it adds, and `down` for the end of the project's routes.
    const isNarrower = to.project === project && routeName(to.rule) !== routeName(from.rule);
    const isRemoval = action !== "up" && action !== "rollback";
    const message = `${address} goes to another project`;
    if (leavesCopy || isNarrower || isRemoval) notes.push(message);
    else consequences.push(consequence("route-moves", address, message));
  }
  return { consequences, notes };
}
