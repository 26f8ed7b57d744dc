import type { Consequence, Warning } from "@flotilla/client";
import { harmless, requested } from "@flotilla/client/internal";
import type { IngressRule } from "@flotilla/units";
import { NodeError } from "../../../errors.js";
import { namedFileOf } from "../../../state/units/definitions.js";
import type { FeatureContext } from "../../feature.js";
import {
  byMatchingOrder,
  ClusterRoutes,
  claimsOfDefinition,
  exposes,
  type FileChange,
  type Hold,
  newBypasses,
  protectionOf,
  publishedPortWarnings,
  type Route,
  routeFor,
  routeName,
  withOpenPorts,
} from "../../ingress/index.js";
import { loadDeclaration, type Projects, routesOf } from "../../projects/index.js";
import type { PlanRequest } from "../plan/index.js";
import type { Target } from "../plan/plan-up.js";
import { withConsequences } from "../plan/with-consequences.js";
import type { DeploymentLog } from "../queue/deployment-log.js";
import { releaseBeforeFailure } from "../rollback/choose-revision.js";
import type { Planned } from "./candidate.js";
import { activeHolds, activeNewRoutes } from "./holds.js";
import { formerRoutes, keepProtection, keptRoutes, routesIn } from "./keep-protection.js";
import { type RouteReservation, reservationFor } from "./reserve-routes.js";
import {
  type KeptProtection,
  REVERTED,
  revertsProtection,
  reviewLaunches,
  reviewRollback,
} from "./review-reopenings.js";
import { claimsOfFiles, reviewRoutes } from "./review-routes.js";

/** The parts of the daemon that {@link RouteGuard} uses. */
type RouteGuardOptions = Pick<FeatureContext, "keys" | "view" | "models"> &
  Pick<Projects, "revisions" | "ownership"> & { readonly deployments: DeploymentLog };

const REVERT = "--revert-protection";

/**
 * Keeps deployments from opening a protected path unasked. `keep` runs before a rollback is
 * planned, unless that has `--revert-protection`. `review` and `reservation` take a finished plan.
 *
 * - A *claim* is one `Ingress=` line of a unit. The present routes are built from the claims.
 * - A *hold* keeps a path protected while no unit declares that protection. It covers a route that a
 *   deployment is adding, moving or removing, or whose service `rm` has removed.
 * - A *former route* is a project's last route for an address that now has none, as after `down`. A
 *   protected route that has become an open redirect is one too.
 */
export class RouteGuard {
  readonly #options: RouteGuardOptions;
  readonly #routes: ClusterRoutes;

  constructor(options: RouteGuardOptions) {
    this.#options = options;
    this.#routes = new ClusterRoutes(options.view, options.models);
  }

  /** Gives a rollback's target the project's present protections. Throws NodeError if they cannot work. */
  async keep(project: string, target: Target): Promise<Target & KeptProtection> {
    // A rollback that restores no file leaves the project's holds in place.
    if (target.services.length === 0) {
      const messages = this.#holdsOf(project).map(({ rule }) => keptText(rule));
      return { ...target, keptProtection: [...new Set(messages)] };
    }

    const revisions = await this.#options.revisions.known(project);

    // Copy the protections of the present and the former routes into the revision's files.
    const present = this.#routes.table().routes.filter((route) => route.project === project);
    const former = await this.#formerRoutes(project, present);
    const services = keepProtection(target.services, [...former, ...present].sort(byMatchingOrder));
    const refusal = (rule: IngressRule, problem: string): NodeError =>
      cannotKeep(project, target.restores, [`${routeName(rule)} ${problem}`]);

    // Check the former routes here. `review` misses them if another project has their addresses now.
    const restored = routesIn(services);
    for (const { rule } of former) {
      const route = routeFor(restored, rule);
      if (route && exposes(rule, route)) throw refusal(rule, "would lose its protection");
    }

    // Each kept protection needs its authentication service and its users.
    const kept = keptRoutes(target.services, services);
    const pastServices = revisions.flatMap(({ groups }) => groups);
    for (const rule of kept) {
      const authUnit = rule.forwardAuth?.unit ?? "";
      const auth =
        pastServices.find(({ name }) => name === authUnit) ??
        this.#deployedService(project, authUnit);
      if (auth && !services.some(({ unit }) => unit === authUnit)) {
        throw refusal(rule, `needs the service ${auth.service} for forward-auth`);
      }

      const secret = rule.basicAuth;
      const isMissing = secret !== undefined && !this.#options.view.records.secret.has(secret);
      if (isMissing && former.some((route) => route.rule.host === rule.host)) {
        throw refusal(rule, `needs the secret ${secret}, which no longer exists`);
      }
    }
    return { ...target, services, keptProtection: kept.map(keptText) };
  }

  /** Adds the effects on routes to a finished plan. */
  async review(planned: Planned): Promise<Planned> {
    const { request, state, program, copy } = planned;
    const { project } = state;
    const copyOf = copy?.record?.from;

    // Read the present routes, without the holds that the request replaces.
    const writesRoutes = claimsOfFiles(program.files, copyOf).length > 0;
    const former = writesRoutes
      ? await this.#formerRoutes(project, this.#routes.table().routes)
      : [];
    const allHolds = activeHolds(this.#options.view, this.#options.deployments);
    const stated = statedRoutes(request);
    const isReplaced = (hold: Hold): boolean =>
      hold.project === project && (coversProject(request) || stated.includes(routeName(hold.rule)));
    const holds = allHolds.filter((hold) => !isReplaced(hold));
    const claims = this.#routes.claims();
    const replacedHolds = allHolds.filter(isReplaced);
    const newRoutes = activeNewRoutes(this.#options.view, this.#options.deployments, project);
    const unstatedNewRoutes = newRoutes.filter((name) => !stated.includes(name));
    const { routes } = this.#routes.table();
    const present = { claims, routes, former, holds, replacedHolds, unstatedNewRoutes };

    const { changes, consequences, notes, held } = reviewRoutes(program, state, present, {
      action: request.action,
      statesNoRoutes: statesNoRoutes(request),
      copyOf,
    });

    // `--revert-protection` names all that a rollback opens.
    const isRollback = request.action === "rollback";
    const kept = isRollback ? (request as KeptProtection).keptProtection : undefined;
    const files = this.#filesOf(request);
    const written = files.filter(({ name }) => Object.hasOwn(program.files, name));
    const harms = [
      ...consequences,
      ...(await this.#bypasses(project, written, isRollback)),
      ...reviewLaunches(program, this.#options.view),
    ];
    const isNamed = ({ code }: Consequence): boolean =>
      revertsProtection(request) && REVERTED.includes(code);
    const named = new Set(harms.filter(isNamed).map(({ message }) => message));
    const warnings = [
      ...program.plan.warnings,
      ...(kept ?? []),
      ...[...named, ...notes].map((text) => requested(`warning: ${text}`)),
      ...files.flatMap(publishedPortWarnings),
    ];

    // A plan that ends a hold must be submitted, even if no service changes.
    const isHoldUnreadable = this.#options.view.isUnreadable("ingressHold", project);
    const endsHold = holds.length < allHolds.length || (isHoldUnreadable && coversProject(request));
    const endsStandIn = unstatedNewRoutes.length < newRoutes.length;
    const settled = program.plan.settled && !endsHold && !endsStandIn;
    const plan = {
      ...program.plan,
      warnings,
      settled,
      ...(changes.length > 0 && { routes: changes }),
    };
    const unnamed = harms.filter((harm) => !isNamed(harm));
    const reviewed = { ...planned, program: withConsequences({ ...program, plan }, unnamed) };

    // An unreadable hold may protect any path, so only a request that states all routes replaces it.
    if (isHoldUnreadable && !coversProject(request)) return reviewed;
    return { ...reviewed, held };
  }

  /** Throws NodeError if a route that a plan adds is taken. */
  checkReservation(planned: Planned): void {
    this.reservation(planned).fencing();
  }

  /** Returns a deployment's new routes. Its record stores them, because its units may be written much later. */
  reservation(planned: Planned): RouteReservation {
    const { keys, view } = this.#options;
    return reservationFor(planned, { keys, view, routes: this.#routes });
  }

  /** Returns a project's former routes, from its declaration and its holds. */
  async #formerRoutes(project: string, present: readonly Route[]): Promise<readonly Route[]> {
    const { declaration } = await loadDeclaration(project, this.#options);
    return formerRoutes(project, present, routesOf(declaration), this.#holdsOf(project));
  }

  /** Returns the new bypasses in some files. A service that is down counts with the routes that it had last. */
  async #bypasses(
    project: string,
    files: readonly FileChange[],
    isRollback: boolean,
  ): Promise<Consequence[]> {
    if (files.length === 0) return [];
    const { declaration } = await loadDeclaration(project, this.#options);
    const declared = routesOf(declaration)
      .filter(({ state }) => state === "declared")
      .map(({ service, rule }) => ({
        unit: service,
        owner: service,
        rule,
        compose: { project, service },
      }));
    const { view, deployments } = this.#options;
    const claims = withOpenPorts(this.#routes.claims(), view);
    const own = files.flatMap((file) =>
      newBypasses(file, file.replaces === undefined ? [...claims, ...declared] : claims),
    );
    if (!isRollback) return own;

    const revisions = await this.#options.revisions.known(project);
    const lastChange = deployments.lastChange(project)?.record;
    const reopened = reviewRollback(files, {
      project,
      view,
      claims: [...claims, ...declared],
      declaration,
      revisions,
      beforeFailure: releaseBeforeFailure({ revisions, lastChange }),
    });
    // Each port or address is named once, with its most specific cause.
    const bySubject = Map.groupBy([...own, ...reopened], ({ name, code }) =>
      name.slice(code.length),
    );
    return [...bySubject.values()].flatMap((same) => same.slice(0, 1));
  }

  /** Returns the files that a request deploys. With `--no-recreate`, a deployed service keeps its own. */
  #filesOf(request: PlanRequest): FileChange[] {
    if (request.action !== "up" && request.action !== "rollback") return [];
    return request.services.flatMap(({ unit: name, definition, recreate }) => {
      const replaces = this.#options.view.units.get(name)?.value.content;
      if (recreate === "never" && replaces !== undefined) return [];
      return { ...namedFileOf(definition), replaces, isRestored: request.action === "rollback" };
    });
  }

  #holdsOf(project: string): Hold[] {
    const { view, deployments } = this.#options;
    return activeHolds(view, deployments).filter((hold) => hold.project === project);
  }

  /** Returns the service of a unit, if that is deployed in this project. */
  #deployedService(project: string, unit: string): { readonly service: string } | undefined {
    const compose = this.#routes.composeOf(unit);
    return compose?.project === project ? compose : undefined;
  }
}

/** Tells whether a request only writes stored files again, so that no user has reviewed their routes. */
function statesNoRoutes(request: PlanRequest): boolean {
  if (request.action === "up") return request.isDerived === true && !request.isEdit;
  return request.action === "rollback" && request.isUnattended === true;
}

/** Returns the names of the routes that a user's `up` states, even if it has no file to write for them. */
function statedRoutes(request: PlanRequest): string[] {
  if (request.action !== "up" || statesNoRoutes(request)) return [];

  // With `--no-recreate`, a deployed service keeps its file, whatever the request says.
  return request.services
    .filter(({ recreate }) => recreate !== "never")
    .flatMap(({ definition }) => claimsOfDefinition(definition))
    .map(({ rule }) => routeName(rule));
}

/** Tells whether a user has stated all of a project's routes. Such a request replaces all of its holds. */
function coversProject(request: PlanRequest): boolean {
  if (request.action === "up") return !request.partial && !request.isDerived;
  if (request.action === "rollback") {
    // The kept protections are in the restored files, so a service that is left alone needs its holds.
    const restoresAll = request.services.length > 0 && !request.unselected?.length;
    return revertsProtection(request) || (restoresAll && !request.isUnattended);
  }
  return request.action === "down" && !request.services;
}

/** The remedy names a revision, because a second rollback without one would go further back. */
function keptText(rule: IngressRule): Warning {
  const kinds = protectionOf(rule).join(", ");
  const remedy = `to change that, run up, or rollback REVISION ${REVERT}`;
  return harmless(`${routeName(rule)} keeps its present protection (${kinds}); ${remedy}`);
}

function cannotKeep(project: string, revision: number | undefined, causes: string[]): NodeError {
  const message = `cannot restore revision ${revision} of project ${project} with its present protection`;
  return new NodeError("project-conflict", message, {
    diagnostics: causes,
    hint: `nothing was changed; add ${REVERT} to restore the protection of that revision too`,
  });
}
