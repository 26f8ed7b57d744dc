import type {
  DeploymentInfo,
  DeploymentPlan,
  DeploymentRequest,
  ImageCheck,
} from "@flotilla/client";
import { ApiError } from "../api/http.js";
import { count, dateAndTime } from "../format.js";
import { checkProject, forgetChecks } from "../state/image-checks.js";
import type { Action, Change } from "./action.js";
import { planDeployment, runDeployment } from "./deployments.js";
import { stepsOf, warningsOf } from "./update-plan.js";

const EXPLANATION =
  "The running services get the newest images of their tags. The Updates page can undo this, " +
  "and restores the data of which the plan takes a checkpoint.";

/** As `flotilla compose update`. */
export function updateAction(project: string): Action {
  return {
    verb: "Update",
    subject: project,
    role: "deploy",
    explanation: EXPLANATION,
    prepare: async () => planUpdate(project, await checkProject(project)),
  };
}

/** As `flotilla compose update` for one project after another. The first failure ends it. */
export function updateAllAction(checks: ReadonlyMap<string, readonly ImageCheck[]>): Action {
  return {
    verb: "Update all",
    subject: count(checks.size, "project"),
    role: "deploy",
    explanation: `${EXPLANATION} Keep this tab open: it starts one project after another, and stops if one fails.`,
    async prepare() {
      const changes = new Map<string, Change>();
      for (const [project, images] of checks) {
        changes.set(project, await naming(project, planUpdate(project, images)));
      }
      const steps = [...changes].flatMap(([project, { steps = [] }]) =>
        steps.map((step) => `${project}: ${step}`),
      );
      const warnings = [...changes].flatMap(([project, { warnings = [] }]) =>
        warnings.map((warning) => `${project}: ${warning}`),
      );
      return {
        steps,
        warnings,
        async apply() {
          for (const [project, change] of changes) await naming(project, change.apply());
        },
      };
    },
  };
}

/** As the rollback that `flotilla compose update` prints. Undefined if the update has changed nothing. */
export function undoAction(update: DeploymentInfo): Action | undefined {
  const { project, checkpointOf, revision, data, at } = update;
  if (revision === undefined || data === "failed") return undefined;

  const request: DeploymentRequest =
    checkpointOf === undefined
      ? { action: "rollback", revision: revision - 1 }
      : { action: "rollback", revision: checkpointOf, data: true };
  const explanation =
    checkpointOf === undefined
      ? "The project returns to its previous images. The update took no checkpoint, so no data is rolled back."
      : "The project returns to its previous images and data, and all of its containers stop meanwhile. " +
        `Everything that was written since ${dateAndTime(at)} is discarded. The replaced data is kept as a checkpoint.`;
  return {
    verb: "Undo",
    subject: `the update of ${project}`,
    role: "deploy",
    isDisruptive: true,
    explanation,
    prepare: async () => changeOf(project, request, await planDeployment(project, request)),
  };
}

async function planUpdate(project: string, images: readonly ImageCheck[]): Promise<Change> {
  const failed = images.find(({ status }) => status === "failed");
  if (failed !== undefined) {
    const message = `Cannot update ${failed.services.join(", ")}: ${failed.reason}`;
    throw new ApiError(0, message, failed.hint);
  }

  const newer = images.flatMap(({ reference, latest }) => (latest ? [[reference, latest]] : []));
  if (newer.length === 0) {
    return { steps: images.map(keptStep), isEmpty: true, apply: async () => undefined };
  }
  const request: DeploymentRequest = { action: "update", images: Object.fromEntries(newer) };
  return changeOf(project, request, await planDeployment(project, request));
}

function changeOf(project: string, request: DeploymentRequest, plan: DeploymentPlan): Change {
  return {
    steps: stepsOf(plan),
    warnings: warningsOf(plan),
    apply: () => runDeployment(project, request, plan).finally(() => forgetChecks([project])),
  };
}

function keptStep({ services, reason = "its image is up to date" }: ImageCheck): string {
  return `Keep ${services.join(", ")}: ${reason}`;
}

/** Adds the project's name to a failure. */
function naming<T>(project: string, work: Promise<T>): Promise<T> {
  return work.catch((error: Error) => {
    const hint = error instanceof ApiError ? error.hint : undefined;
    throw new ApiError(0, `${project}: ${error.message}`, hint);
  });
}
