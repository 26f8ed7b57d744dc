import type { RequestOp } from "@flotilla/kv";
import { type CommitContext, commit } from "../../../engine/commit.js";
import type { Controller } from "../../../engine/engine.js";
import { NodeError } from "../../../errors.js";
import { encodeRecord } from "../../../state/records.js";
import { deleteOp, putOp, unchanged } from "../../../state/registry.js";
import type { FeatureContext } from "../../feature.js";
import {
  byMatchingOrder,
  ClusterRoutes,
  exposes,
  type Hold,
  protectionOf,
  type Route,
  routeFor,
  routeName,
} from "../../ingress/index.js";
import { loadDeclaration, type Projects, routesOf } from "../../projects/index.js";
import type { PlanRequest } from "../plan/index.js";
import type { Target } from "../plan/plan-up.js";
import type { UnattendedUp } from "../plan/request.js";
import type { DeploymentLog } from "../queue/deployment-log.js";
import type { Candidate } from "./candidate.js";
import { formerRoutes, keepProtection, keptRoutes, routesIn } from "./keep-protection.js";
import { type RouteReservation, reservationFor } from "./reserve-routes.js";
import {
  changeText,
  otherAddressWarnings,
  publishedPortWarnings,
  reviewRoutes,
} from "./review-routes.js";

/** The parts of the daemon that {@link RouteGuard} uses. */
type RouteGuardOptions = Pick<FeatureContext, "keys" | "view" | "models"> &
  Pick<Projects, "revisions" | "ownership"> & { readonly deployments: DeploymentLog };

/** The part that protection has in a rollback. */
interface KeptProtection {
  /** Present unless the user wants the revision's own protection. It has a line for each route. */
  readonly keptProtection?: readonly string[];
}

type Planned = Omit<Candidate, "id">;

/** The ID in a hold that the success of no present deployment ends. */
const NO_DEPLOYMENT = "";
const REVERT = "--revert-protection";

/** Keeps deployments from opening a protected path without saying so. */
export class RouteGuard {
  readonly #options: RouteGuardOptions;
  readonly #routes: ClusterRoutes;

  constructor(options: RouteGuardOptions) {
    this.#options = options;
    this.#routes = new ClusterRoutes(options.view, options.models);
  }

  /** Gives a rollback's target the project's present protections. Throws NodeError if they cannot work. */
  async keep(project: string, target: Target): Promise<Target & KeptProtection> {
    const { view, revisions } = this.#options;
    const groups = (await revisions.known(project)).map((one) => one.groups);
    const present = this.#routes.table().routes.filter((route) => route.project === project);
    const former = await this.#former(project, present);
    const services = keepProtection(target.services, [...former, ...present].sort(byMatchingOrder));
    const refuse = (cause: string): never => {
      throw cannotKeep(project, target.restores, [cause]);
    };
    // The review of the plan does not see these if another project has their addresses now.
    const restored = routesIn(services);
    for (const { rule } of former) {
      const route = routeFor(restored, rule);
      if (route && exposes(rule, route)) refuse(`${routeName(rule)} would lose its protection`);
    }
    const keptProtection = keptRoutes(target.services, services).map((rule) => {
      const { basicAuth: secret, forwardAuth: { unit = "" } = {} } = rule;
      const login =
        groups.flat().find(({ name }) => name === unit) ?? this.#ownService(project, unit);
      if (login && !services.some((one) => one.unit === unit)) {
        refuse(`${routeName(rule)} needs the service ${login.service} for forward-auth`);
      }
      const isFormer = former.some((one) => one.rule.host === rule.host);
      if (isFormer && secret !== undefined && !view.records.secret.has(secret)) {
        refuse(`${routeName(rule)} needs the secret ${secret}, which no longer exists`);
      }
      const kinds = protectionOf(rule).join(", ");
      return `${routeName(rule)} keeps its present protection (${kinds}); ${REVERT} restores that of the revision`;
    });
    return { ...target, services, keptProtection };
  }

  async #former(project: string, today: readonly Route[]): Promise<readonly Route[]> {
    const { declaration } = await loadDeclaration(project, this.#options);
    const holds = this.#holds().filter((hold) => hold.project === project);
    return formerRoutes(project, today, routesOf(declaration), holds);
  }

  #ownService(project: string, unit: string): { readonly service: string } | undefined {
    const compose = this.#routes.composeOf(unit);
    return compose?.project === project ? compose : undefined;
  }

  /** Leaves out the rules of a deployment that has succeeded, which the controller is about to remove. */
  #holds(): Hold[] {
    const { view, deployments } = this.#options;
    return [...view.records.ingressHold].flatMap(([project, { value }]) => {
      const { deployment, rules, earlier = [], copyOf } = value;
      const isDone = deployments.find(project, deployment)?.record.phase === "done";
      return [...(isDone ? [] : rules), ...earlier].map((rule) => ({ project, rule, copyOf }));
    });
  }

  /** Adds the effects on routes to a finished plan. Throws NodeError if a rollback would open a path. */
  async review(planned: Planned): Promise<Planned> {
    const { request, state, program, copy } = planned;
    const addsRoutes = Object.values(program.files).some((content) => content.includes("Ingress"));
    const former = addsRoutes ? await this.#former(state.project, this.#routes.table().routes) : [];
    const all = this.#holds();
    const holds = coversProject(request) ? all.filter((one) => one.project !== state.project) : all;
    const { routes } = this.#routes.table();
    const present = { claims: this.#routes.claims(), routes, former, holds };
    const origin = { action: request.action, copyOf: copy?.record?.from };
    const { changes, held } = reviewRoutes(program, state, present, origin);
    const kept =
      request.action === "rollback" ? (request as KeptProtection).keptProtection : undefined;
    const opened = changes.filter(({ loses }) => loses.length > 0);
    if (kept !== undefined && opened.length > 0) {
      throw cannotKeep(state.project, program.plan.restores, opened.map(changeText));
    }
    const files = request.action === "up" || request.action === "rollback" ? request.services : [];
    const warnings = [
      ...program.plan.warnings,
      ...(kept ?? []),
      ...changes.map((change) => `warning: ${changeText(change)}`),
      ...files.flatMap(({ unit, content }) => publishedPortWarnings(unit, content)),
      ...files.flatMap(({ unit, content }) => otherAddressWarnings(unit, content, present.claims)),
    ];
    const plan = {
      ...program.plan,
      warnings,
      ...(changes.length > 0 && { routes: changes }),
      // Only a submitted deployment ends a hold.
      ...(holds.length < all.length && { settled: false }),
    };
    return { ...planned, program: { ...program, plan }, held };
  }

  /** Throws NodeError if a route that a plan adds is taken. */
  checkReservation(planned: Planned): void {
    this.reservation(planned).fencing();
  }

  /** Returns a deployment's new routes. Its record stores them, because its units may be written much later. */
  reservation(planned: Planned): RouteReservation {
    return reservationFor(planned, { ...this.#options, routes: this.#routes });
  }

  /** Returns the writes of the routes that a deployment holds, in place of the project's earlier ones. */
  holdWrites({ id, state: { project }, held, copy }: Candidate): RequestOp[] {
    if (held === undefined) return [];
    const key = this.#options.keys.of("ingressHold", project);
    const [rules, earlier] = [[...held.rules], [...held.earlier]];
    if (rules.length + earlier.length === 0) return [deleteOp(key)];
    const copyOf = copy?.record?.from;
    const record = { deployment: id, rules, earlier, ...(copyOf && { copyOf }) };
    return [putOp(key, encodeRecord("ingressHold", record))];
  }
}

/** Tells whether a user has stated all of a project's routes. Only then may a hold's path be opened. */
function coversProject(request: PlanRequest): boolean {
  if (request.action === "up") return !request.partial && !(request as UnattendedUp).isUnattended;
  return request.action === "rollback" || (request.action === "down" && !request.services);
}

/** Ends the holds of deployments that have succeeded. After a failure, a later deployment decides. */
export function holdController(
  options: CommitContext & Pick<FeatureContext, "view"> & { readonly deployments: DeploymentLog },
): Controller {
  const { keys, view, deployments } = options;
  return {
    async run(leadership) {
      for (const [project, { value, modRevision }] of [...view.records.ingressHold]) {
        const isDone = deployments.find(project, value.deployment)?.record.phase === "done";
        if (!isDone && view.records.project.has(project)) continue;
        const key = keys.of("ingressHold", project);
        const rules = view.records.project.has(project) ? (value.earlier ?? []) : [];
        const write =
          rules.length === 0
            ? deleteOp(key)
            : putOp(
                key,
                encodeRecord("ingressHold", {
                  ...value,
                  deployment: NO_DEPLOYMENT,
                  rules,
                  earlier: [],
                }),
              );
        await commit(options, leadership, {
          compare: [unchanged(key, modRevision)],
          success: [write],
        });
      }
      return undefined;
    },
  };
}

function cannotKeep(project: string, revision: number | undefined, causes: string[]): NodeError {
  const message = `cannot restore revision ${revision} of project ${project} with its present protection`;
  return new NodeError("project-conflict", message, {
    diagnostics: causes,
    hint: `nothing was changed; add ${REVERT} to restore the protection of that revision too`,
  });
}
