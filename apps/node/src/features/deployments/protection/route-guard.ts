import { type CommitContext, commit } from "../../../engine/commit.js";
import type { Controller } from "../../../engine/engine.js";
import { NodeError } from "../../../errors.js";
import { encodeRecord } from "../../../state/records.js";
import { deleteOp, unchanged } from "../../../state/registry.js";
import type { FeatureContext } from "../../feature.js";
import { ClusterRoutes, protectionOf, routeName } from "../../ingress/index.js";
import type { Candidate } from "../admission.js";
import type { DeploymentLog } from "../deployment-log.js";
import type { Target } from "../plan/plan-up.js";
import { keepProtection, keptRoutes } from "./keep-protection.js";
import { changeText, publishedPortWarnings, reviewRoutes } from "./review-routes.js";

/** The parts of the daemon that {@link RouteGuard} uses. */
type RouteGuardOptions = Pick<FeatureContext, "store" | "keys" | "view" | "models">;

/** The part that protection has in a rollback. */
interface KeptProtection {
  /** Present unless the user wants the revision's own protection. It has a line for each route. */
  readonly keptProtection?: readonly string[];
}

type Planned = Omit<Candidate, "id">;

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
  keep(project: string, target: Target): Target & KeptProtection {
    const today = this.#routes.table().routes.filter((route) => route.project === project);
    const services = keepProtection(target.services, today);
    const keptProtection = keptRoutes(target.services, services).map((rule) => {
      const { unit = "" } = rule.forwardAuth ?? {};
      const stored = this.#options.view.units.get(unit)?.value;
      const { compose } = (stored && this.#options.models.get(unit, stored)) ?? {};
      if (compose?.project === project && !services.some((one) => one.unit === unit)) {
        const cause = `${routeName(rule)} needs the service ${compose.service} for forward-auth`;
        throw cannotKeep(project, target.restores, [cause]);
      }
      const kinds = protectionOf(rule).join(", ");
      return `${routeName(rule)} keeps its present protection (${kinds}); ${REVERT} restores that of the revision`;
    });
    return { ...target, services, keptProtection };
  }

  /** Adds the effects on routes to a finished plan. Throws NodeError if a rollback would open a path. */
  review(planned: Planned): Planned {
    const { request, state, program, copy } = planned;
    if (!/^(up|rollback|down|rm)$/.test(request.action)) {
      return planned;
    }
    const present = { claims: this.#routes.claims(), routes: this.#routes.table().routes };
    const { changes, held } = reviewRoutes(program, state, present, copy?.record?.from);
    const kept =
      request.action === "rollback" ? (request as KeptProtection).keptProtection : undefined;
    const opened = changes.filter(({ loses }) => loses.length > 0);
    if (kept !== undefined && opened.length > 0) {
      throw cannotKeep(state.project, program.plan.restores, opened.map(changeText));
    }
    const files = request.action === "up" ? request.services : [];
    const warnings = [
      ...program.plan.warnings,
      ...(kept ?? []),
      ...changes.map((change) => `warning: ${changeText(change)}`),
      ...files.flatMap(({ unit, content }) => publishedPortWarnings(unit, content)),
    ];
    const plan = { ...program.plan, warnings, ...(changes.length > 0 && { routes: changes }) };
    return { ...planned, program: { ...program, plan }, held };
  }

  /** Stores the routes that a deployment holds, in place of the project's earlier ones. */
  async hold({ id, state: { project }, held }: Candidate): Promise<void> {
    const { store, keys, view } = this.#options;
    if (held === undefined || (held.length === 0 && !view.records.ingressHold.has(project))) return;
    const key = keys.of("ingressHold", project);
    const { revision } = await (held.length === 0
      ? store.delete(key)
      : store.put(key, encodeRecord("ingressHold", { deployment: id, rules: [...held] })));
    await view.reaches(revision);
  }
}

/** Ends the holds of deployments that have succeeded. After a failure, the next deployment decides. */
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
        const write = { compare: [unchanged(key, modRevision)], success: [deleteOp(key)] };
        await commit(options, leadership, write);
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
