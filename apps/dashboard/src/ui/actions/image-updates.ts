import type { DeploymentInfo, ImageCheck, RollbackRequest, UpdateRequest } from "@flotilla/client";
import { type Undo, undoOf } from "@flotilla/internal/compose";
import { ApiError } from "../api/http.js";
import { count, dateAndTime } from "../format.js";
import { checkProject, forgetChecks } from "../state/image-checks.js";
import type { Action, Change, NewImage } from "./action.js";
import { planDeployment, runDeployment } from "./deployments.js";
import { choicesOf, stepsOf, warningsOf } from "./update-plan.js";

export const EXPLANATION: string =
  "The running services get the newest images of their tags. A checkpoint first saves the data, " +
  "so that Undo can restore both.";
export const LEGEND = "Data in the checkpoint";

/** As `flotilla compose update`. */
export function updateAction(project: string): Action {
  return {
    verb: "Update",
    subject: project,
    role: "deploy",
    explanation: EXPLANATION,
    legend: LEGEND,
    undo: undoAction,
    async prepare(_amount, leaveOut, once) {
      // The images must not change while the user confirms them.
      const images = await once(() => checkProject(project).then(requireChecked));
      return planUpdate(project, images, leaveOut);
    },
  };
}

/** As the rollback that `flotilla compose update` prints. Undefined if the update has changed nothing. */
export function undoAction(update: DeploymentInfo): Action | undefined {
  const undo = update.data === "failed" ? undefined : undoOf(update);
  return undo && updateRollback(update.project, undo);
}

/** Undoes an update with this rollback. `laterChanges` counts the deployments that it also reverts. */
export function updateRollback(project: string, undo: Undo, laterChanges = 0): Action {
  const { revision, dataAt, includesEarlier } = undo;
  const data = dataAt !== undefined;
  const request: RollbackRequest = { action: "rollback", revision, ...(data && { data }) };
  const target = includesEarlier
    ? "its images from before an earlier failure"
    : "its previous images";
  const explanation = data
    ? `The project returns to ${target} and their data, and all of its containers stop meanwhile. ` +
      `Writes to that data since ${dateAndTime(dataAt)} are discarded. The replaced data is kept as a checkpoint.`
    : `The project returns to ${target}. They have no checkpoint, so no data is rolled back.`;
  const others =
    laterChanges > 0 ? ` This also reverts ${count(laterChanges, "later deployment")}.` : "";
  return {
    verb: "Undo",
    subject: `the update of ${project}`,
    role: "deploy",
    isDisruptive: true,
    explanation: explanation + others,
    legend: "Shared data to restore",
    prepare: (_amount, leaveOut) => planChange(project, request, leaveOut),
  };
}

/** Returns the checks, and throws if one has failed. */
function requireChecked(images: readonly ImageCheck[]): readonly ImageCheck[] {
  const failed = images.find(({ status }) => status === "failed");
  if (failed !== undefined) {
    const message = `Cannot update ${failed.services.join(", ")}: ${failed.reason}`;
    throw new ApiError(0, message, failed.hint);
  }
  return images;
}

/** Plans the update of a project to the images that its checks have found. */
export async function planUpdate(
  project: string,
  images: readonly ImageCheck[],
  leaveOut: readonly string[],
): Promise<Change> {
  const newer = requireChecked(images).flatMap(({ reference, latest }) =>
    latest ? [[reference, latest]] : [],
  );
  if (newer.length === 0) {
    return { steps: images.map(keptStep), isEmpty: true, apply: async () => undefined };
  }
  const request = { action: "update", images: Object.fromEntries(newer) } as const;
  return {
    ...(await planChange(project, request, leaveOut)),
    images: images.flatMap((check) => newImageOf(check) ?? []),
  };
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
    consequences: plan.consequences,
    apply: (acceptance, report) =>
      runDeployment(project, request, plan, acceptance, report).finally(() =>
        forgetChecks([project]),
      ),
  };
}

/** Returns the image that an update would deploy after a check, if there is one. */
export function newImageOf(check: ImageCheck): NewImage | undefined {
  const { reference, services, deployed: from = "", latest: to, versions, hasFailed } = check;
  if (to === undefined) return undefined;
  return { reference, services, from, to, hasFailed, ...(versions && { versions }) };
}

function keptStep({ services, reason = "its image is up to date" }: ImageCheck): string {
  return `Keep ${services.join(", ")}: ${reason}`;
}
