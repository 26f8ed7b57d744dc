import type { DeploymentPlan, DeploymentRequest } from "@flotilla/client";
import type { Context } from "../../command-context.js";
import { printable } from "../../output/printable.js";
import { requireUpdated } from "../../require-updated.js";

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

/** Prints a warning with its hint on a line of its own. Any other line break is escaped. */
export function printWarning(context: Context, warning: string): void {
  const lines = warning.split(/\n(?= {2}hint: )/);
  for (const line of lines) context.warn(printable(line));
}
