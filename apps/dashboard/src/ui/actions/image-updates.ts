import type { DeploymentInfo, ImageCheck, RollbackRequest, UpdateRequest } from "@flotilla/client";
import { undoOf } from "@flotilla/internal/compose";
import { ApiError } from "../api/http.js";
import { count, dateAndTime } from "../format.js";
import { checkProject, forgetChecks } from "../state/image-checks.js";
import type { Action, Change } from "./action.js";
import { planDeployment, runDeployment } from "./deployments.js";
import { choicesOf, stepsOf, warningsOf } from "./update-plan.js";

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
    prepare: async (_amount, leaveOut) =>
      planUpdate(project, await checkProject(project), leaveOut),
  };
}

/** As `flotilla compose update` for one project after another. The first failure ends it. */
export function updateAllAction(checks: ReadonlyMap<string, readonly ImageCheck[]>): Action {
  return {
    verb: "Update all",
    subject: count(checks.size, "project"),
    role: "deploy",
    explanation: `${EXPLANATION} Keep this tab open: it starts one project after another, and stops if one fails.`,
    async prepare(_amount, chosen) {
      const changes = new Map<string, Change>();
      for (const [project, images] of checks) {
        const prefix = `${project}: `;
        const leaveOut = chosen
          .filter((key) => key.startsWith(prefix))
          .map((key) => key.slice(prefix.length));
        changes.set(project, await naming(project, planUpdate(project, images, leaveOut)));
      }
      const steps = [...changes].flatMap(([project, { steps = [] }]) =>
        steps.map((step) => `${project}: ${step}`),
      );
      const warnings = [...changes].flatMap(([project, { warnings = [] }]) =>
        warnings.map((warning) => `${project}: ${warning}`),
      );
      const choices = [...changes].flatMap(([project, { choices = [] }]) =>
        choices.map(({ key, label }) => ({
          key: `${project}: ${key}`,
          label: `${project}: ${label}`,
        })),
      );
      return {
        steps,
        warnings,
        choices,
        async apply() {
          for (const [project, change] of changes) await naming(project, change.apply());
        },
      };
    },
  };
}

/** As the rollback that `flotilla compose update` prints. Undefined if the update has changed nothing. */
export function undoAction(update: DeploymentInfo): Action | undefined {
  const { project, lastWorked, at } = update;
  const undo = update.data === "failed" ? undefined : undoOf(update);
  if (undo === undefined) return undefined;

  const { revision, data } = undo;
  const request: RollbackRequest = { action: "rollback", revision, ...(data && { data }) };
  const target = lastWorked ? "the last images that worked" : "its previous images";
  const since = lastWorked ? "then" : dateAndTime(at);
  const explanation = data
    ? `The project returns to ${target} and their data, and all of its containers stop meanwhile. ` +
      `Writes to that data since ${since} are discarded. The replaced data is kept as a checkpoint.`
    : `The project returns to ${target}. They have no checkpoint, so no data is rolled back.`;
  return {
    verb: "Undo",
    subject: `the update of ${project}`,
    role: "deploy",
    isDisruptive: true,
    explanation,
    prepare: (_amount, leaveOut) => planChange(project, request, leaveOut),
  };
}

async function planUpdate(
  project: string,
  images: readonly ImageCheck[],
  leaveOut: readonly string[],
): Promise<Change> {
  const failed = images.find(({ status }) => status === "failed");
  if (failed !== undefined) {
    const message = `Cannot update ${failed.services.join(", ")}: ${failed.reason}`;
    throw new ApiError(0, message, failed.hint);
  }

  const newer = images.flatMap(({ reference, latest }) => (latest ? [[reference, latest]] : []));
  if (newer.length === 0) {
    return { steps: images.map(keptStep), isEmpty: true, apply: async () => undefined };
  }
  return planChange(project, { action: "update", images: Object.fromEntries(newer) }, leaveOut);
}

async function planChange(
  project: string,
  given: UpdateRequest | RollbackRequest,
  leaveOut: readonly string[],
): Promise<Change> {
  const request = leaveOut.length === 0 ? given : { ...given, leaveOut };
  const plan = await planDeployment(project, request);
  return {
    steps: stepsOf(plan),
    warnings: warningsOf(plan),
    choices: choicesOf(plan),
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
