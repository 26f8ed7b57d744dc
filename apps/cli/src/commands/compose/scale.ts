import { CliError } from "../../errors.js";
import { numberOption } from "../../options/number-option.js";
import { acceptPlan, fetchPlan, printWarnings } from "../../projects/deployment/plan.js";
import { deploy } from "../../projects/deployment/submit.js";
import { type Invocation, projectNameOf } from "../../projects/invocation.js";

/** Options of `flotilla compose scale`. */
export interface ScaleOptions {
  readonly deps: boolean;
  readonly dryRun?: boolean;
}

/** `flotilla compose scale`. It changes the deployed revision, and reads only the project's name from files. */
export async function scale(
  invocation: Invocation,
  assignments: readonly string[],
  options: ScaleOptions,
): Promise<void> {
  const { context } = invocation;
  const replicas = Object.fromEntries(assignments.map(parseAssignment));
  const project = await projectNameOf(invocation);
  const request = { action: "scale", replicas, dependencies: options.deps } as const;

  const plan = await fetchPlan(context, project, request);
  printWarnings(context, plan);
  await acceptPlan(context, plan, options);
  if (!options.dryRun && !plan.settled) await deploy(context, project, request);

  const verb = options.dryRun ? "would have" : "has";
  const lines = Object.entries(replicas).map(
    ([service, count]) => `${service} ${verb} ${count} ${count === 1 ? "replica" : "replicas"}.\n`,
  );
  await context.output.show({ project, replicas }, () => lines.join(""));
}

function parseAssignment(assignment: string): [string, number] {
  const [, service, count = ""] = /^([^=]+)=(.+)$/.exec(assignment) ?? [];
  if (service !== undefined) return [service, numberOption(`the count of ${service}`, count)];
  throw new CliError(`cannot scale ${JSON.stringify(assignment)}: it has no number of replicas`, {
    hint: "write SERVICE=COUNT, such as web=3",
    exitCode: 2,
  });
}
