import type {
  DeploymentPlan,
  ProjectRollback,
  RollbackRequest,
  SubmittedDeployment,
} from "@flotilla/client";
import type { Context } from "../../command-context.js";
import { CliError } from "../../errors.js";
import { confirm } from "../../input/confirm.js";
import { refuseReturned } from "../../migrate/guard/returned.js";
import { numberOption } from "../../options/number-option.js";
import { printable } from "../../output/printable.js";
import { shortTime } from "../../output/times.js";
import { nameOf, offersText, omittedRow, withShownNames } from "../../projects/checkpoints.js";
import { follow } from "../../projects/deployment/follow.js";
import { acceptPlan, printConsequences, printWarnings } from "../../projects/deployment/plan.js";
import { submitInTurn } from "../../projects/deployment/submit.js";
import { type Invocation, projectNameOf } from "../../projects/invocation.js";
import { changesText, containersText } from "../../projects/up/plan-text.js";
import { accessRows } from "./restored-access.js";
import { givenProfiles } from "./selection.js";

/** Options of `flotilla compose rollback`. */
export interface RollbackOptions {
  readonly detach?: boolean;
  readonly data?: boolean;
  readonly dryRun?: boolean;
  readonly leaveOut?: readonly string[];
  readonly revertProtection?: boolean;
  readonly yes?: boolean;
}

/** `flotilla compose rollback`. */
export async function rollback(
  invocation: Invocation,
  [given]: readonly (string | undefined)[],
  options: RollbackOptions,
): Promise<void> {
  const { context } = invocation;
  const { data, dryRun, leaveOut, revertProtection } = options;
  if (leaveOut && !data) throw new CliError("--leave-out needs --data", { exitCode: 2 });
  const body = given === undefined ? {} : { revision: numberOption("REVISION", given) };
  const project = await projectNameOf(invocation);
  await refuseReturned(invocation, { name: project });

  const profiles = givenProfiles(invocation);
  const request = {
    action: "rollback",
    ...body,
    ...(revertProtection && { revertProtection }),
    ...(profiles && { profiles }),
    ...(data && { data }),
    ...(leaveOut && { leaveOut }),
  } as const;
  if (dryRun) return printDryRun(context, project, request);
  if (data) return rollbackData(context, project, request, options);
  return rollbackServices(context, project, request, options);
}

async function printDryRun(
  context: Context,
  project: string,
  request: RollbackRequest,
): Promise<void> {
  const plan = await context.api.deployments.plan(project, request);
  printWarnings(context, plan);
  printConsequences(context, plan.consequences);
  const text = request.data
    ? await dataPlanText(context, project, plan)
    : dryRunText(project, plan, await accessRows(context, project, plan));
  await context.output.show(plan, () => text);
}

/** Restores the services of a revision, and leaves the data as it is. */
async function rollbackServices(
  context: Context,
  project: string,
  request: RollbackRequest,
  { detach }: RollbackOptions,
): Promise<void> {
  const { api, output } = context;
  const submitted = await submitInTurn(context, project, request);
  const result = resultOf(submitted);
  const { restores, revision } = result;
  const access = await accessRows(context, project, submitted.plan);

  // No new revision is recorded if the project has these files already.
  if (revision === undefined) {
    await output.say(planText(project, submitted.plan, access));
    await follow(context, submitted);
    const outcome = submitted.plan.protection
      ? `has the settings of revision ${restores} again`
      : `already runs revision ${restores}`;
    return output.show(result, () => `Project ${project} ${outcome}.\n`);
  }

  const heading = `Restoring revision ${restores} of project ${project} as revision ${revision}\n`;
  await output.say(heading + changesText(submitted.plan, { above: access }));
  if (detach) {
    printWarnings(context, submitted.plan);
    return output.show(result, () => "");
  }
  await follow(context, submitted);

  const text = `Project ${project} runs revision ${restores} again. The data in volumes was not rolled back.\n`;
  const revisions = await api.projects.revisions(project);
  const checkpoint = revisions.find((entry) => entry.revision === restores)?.checkpoint;
  const canRestoreData = checkpoint !== undefined && !checkpoint.problem;
  const advice = `To restore it too: flotilla compose -p ${project} rollback --data ${restores}\n`;
  await output.show(result, () => text + (canRestoreData ? advice : ""));
}

/**
 * Restores the services and the data of a revision, once the user has confirmed the plan. The cluster
 * refuses the rollback if its plan is no longer that one.
 */
async function rollbackData(
  context: Context,
  project: string,
  request: RollbackRequest,
  { detach, yes }: RollbackOptions,
): Promise<void> {
  const { api, output } = context;
  const plan = await api.deployments.plan(project, request);
  const text = await dataPlanText(context, project, plan);

  // The question must not come without its subject, even with -o json.
  if (yes) await output.say(text);
  else process.stderr.write(text);
  // `follow` prints the warnings, but only after the question, and not with --detach.
  if (!yes || detach) printWarnings(context, plan);
  const hasAnswered = await acceptPlan(context, plan);
  if (!yes && !hasAnswered && !(await confirm())) {
    throw new CliError("the rollback was not confirmed; nothing was changed", {
      code: "cancelled",
      hint: "answer y, or add --yes",
    });
  }

  // Pin the printed revision: after a wait for another deployment, the default would be a later one.
  const submitted = await (yes
    ? submitInTurn(context, project, { ...request, revision: plan.restores ?? 0 })
    : submitInTurn(context, project, request, plan.digest));

  const { checkpointOf } = submitted.deployment;
  const { omitted = [] } = submitted.plan.restoresData ?? {};
  const result = {
    ...resultOf(submitted),
    undo: checkpointOf,
    ...(omitted.length > 0 && { omitted }),
  };
  const undo = `To undo it: flotilla compose -p ${project} rollback --data ${checkpointOf}\n`;
  const names = printable((await withShownNames(api, omitted)).map(({ name }) => name).join(", "));
  const advice = (checkpointOf ? undo : "") + (names ? `Not restored: ${names}\n` : "");
  if (detach) return output.show(result, () => advice);

  await follow(context, submitted);
  const what = names ? "a part of its data" : "its data";
  const done = `Project ${project} runs revision ${result.restores} again, with ${what}.\n`;
  await output.show(result, () => done + advice);
}

/** Returns nothing if the plan changes nothing. Backup settings can change without any service. */
function planText(project: string, plan: DeploymentPlan, access: readonly string[][]): string {
  if (!plan.protection && plan.services.every(({ action }) => action === "none")) return "";
  const changes = changesText(plan, { above: access });
  return `Plan for restoring revision ${plan.restores} of project ${project}:\n${changes}`;
}

function dryRunText(project: string, plan: DeploymentPlan, access: readonly string[][]): string {
  const text = planText(project, plan, access) + containersText(plan);
  return text || `Project ${project} already runs revision ${plan.restores}.\n`;
}

async function dataPlanText(
  context: Context,
  project: string,
  plan: DeploymentPlan,
): Promise<string> {
  const { restores, restoresData: { at = 0, data = [] } = {} } = plan;
  const omitted = await withShownNames(context.api, plan.restoresData?.omitted);
  const access = await accessRows(context, project, plan);
  const rows = data.map((item) => ["restore", nameOf(item), `on ${item.machineName}`]);
  const kept = plan.checkpoint?.revision;
  return [
    `Plan for restoring revision ${restores} of project ${project} with its data:\n`,
    changesText(
      { ...plan, services: plan.services.filter(({ action }) => action !== "restart") },
      { above: [...rows, ...omitted.map(omittedRow), ...access] },
    ),
    `All containers stop meanwhile. Everything that was written to the restored data since ${shortTime(at)} is discarded.\n`,
    kept ? `The replaced data is kept as the checkpoint of revision ${kept}.\n` : "",
    offersText(plan.restoresData?.offers),
  ].join("");
}

function resultOf({ deployment: { revision }, plan }: SubmittedDeployment): ProjectRollback {
  const { services, restores = 0 } = plan;
  const updated = services.flatMap(({ action, replace }) => (action === "update" ? replace : []));
  return {
    restores,
    ...(revision && { revision }),
    rollouts: [...new Set(updated.map((unit) => unit.replace(/@\d+\./, "@.")))],
    created: services.flatMap(({ add }) => add),
    destroyed: services.flatMap(({ remove }) => remove),
  };
}
