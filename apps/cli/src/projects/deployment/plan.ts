import type { Consequence, DeploymentPlan, DeploymentRequest } from "@flotilla/client";
import { acceptOptions } from "@flotilla/client/internal";
import type { Context } from "../../command-context.js";
import { printable } from "../../output/printable.js";
import { printWarning } from "../../output/warnings.js";

/**
 * Asks the cluster what a request would do. Commands plan before they submit, because a submission
 * would create a project that does not exist.
 */
export function fetchPlan(
  { api }: Context,
  project: string,
  request: DeploymentRequest,
): Promise<DeploymentPlan> {
  return api.deployments.plan(project, request);
}

/** Prints the warnings of a plan to stderr. */
export function printWarnings(context: Context, plan: DeploymentPlan): void {
  for (const warning of plan.warnings) printWarning(context, warning);
}

/** Prints the consequences of a dry run, each with the option that the real command needs. */
export function printConsequences(
  context: Context,
  consequences: readonly Consequence[] = [],
): void {
  for (const each of consequences) {
    const isAccepted = context.consent.missing([each]).length === 0;
    const state = isAccepted ? "accepted" : `needs ${acceptOptions([each])}`;
    context.note(printable(`${state}: ${each.message}`));
    if (!isAccepted && each.hint) context.note(printable(`  hint: ${each.hint}`));
  }
}

/**
 * Has the user accept a plan's consequences before anything is sent. A dry run only lists them. Resolves
 * to true if the user has answered a question, and so needs no second one.
 */
export async function acceptPlan(
  context: Context,
  { consequences }: DeploymentPlan,
  { dryRun = false }: { readonly dryRun?: boolean } = {},
): Promise<boolean> {
  if (dryRun) {
    printConsequences(context, consequences);
    return false;
  }
  const asks = context.consent.missing(consequences).length > 0;
  await context.consent.require(consequences);
  return asks;
}
