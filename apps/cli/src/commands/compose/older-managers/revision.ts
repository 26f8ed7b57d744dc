import { ClientError } from "@flotilla/client";
import type { Project } from "@flotilla/compose";
import type { ConvertedService } from "@flotilla/compose/convert";
import { messageOf } from "@flotilla/internal";
import type { Context } from "../../../context.js";
import { resourcesOf } from "../ownership.js";
import type { ProjectPlan } from "../up/plan-text.js";

/**
 * Announces a plan to the cluster. Disposing of the result records the revision, also after a failure.
 * Resolves to undefined if the plan only starts services, or if the cluster is too old for projects.
 */
export async function recordedDeployment(
  { api, warn }: Pick<Context, "api" | "warn">,
  project: Project,
  services: readonly ConvertedService[],
  plan: Pick<ProjectPlan, "services" | "orphans">,
): Promise<AsyncDisposable | undefined> {
  const isChanged = plan.services.some(({ action }) => action !== "none" && action !== "start");
  if (!isChanged && !plan.orphans.some(({ remove }) => remove)) return undefined;
  try {
    await api.projects.beginDeployment(project.name, resourcesOf(project, services));
  } catch (error) {
    if (ClientError.is(error) && error.code === "not-found") return undefined;
    throw error;
  }
  return {
    [Symbol.asyncDispose]: () =>
      api.projects.endDeployment(project.name).catch((error: unknown) => {
        warn(`warning: cannot record the revision: ${messageOf(error)}`);
      }),
  };
}
