import type { DeploymentPlan, DeploymentRequest } from "@flotilla/client";
import { requireUpdated } from "@flotilla/deploy/internal/light";
import type { Context } from "../../command-context.js";
import { printWarning } from "../../output/warnings.js";

/**
 * Asks the cluster what a request would do. Commands plan before they submit, because a submission
 * would create a project that does not exist.
 */
export async function fetchPlan(
  { api }: Context,
  project: string,
  request: DeploymentRequest,
): Promise<DeploymentPlan> {
  await requireUpdated(api, `change project ${project}`);
  return api.deployments.plan(project, request);
}

/** Prints the warnings of a plan to stderr. */
export function printWarnings(context: Context, plan: DeploymentPlan): void {
  for (const warning of plan.warnings) printWarning(context, warning);
}
