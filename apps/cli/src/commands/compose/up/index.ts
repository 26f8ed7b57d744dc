import { isActiveDeployment, type SubmittedDeployment } from "@flotilla/client";
import type { Context } from "../../../command-context.js";
import { pauseWarning, withEstimate } from "../../../projects/checkpoints.js";
import { readSnapshot } from "../../../projects/cluster-poller.js";
import { follow } from "../../../projects/deployment/follow.js";
import { QueueTicket } from "../../../projects/deployment/queue-ticket.js";
import { isOvertaken } from "../../../projects/deployment/submit.js";
import { warnOfOmittedEdits } from "../../../projects/edits/warnings.js";
import { type Invocation, loadWithSelection } from "../../../projects/invocation.js";
import { warnOfOtherDirectory } from "../../../projects/source/other-directory.js";
import { warnOfOmittedFiles } from "../../../projects/source/read-source.js";
import {
  checkOptions,
  foregroundOption,
  type UpOptions,
  withWaitSetting,
} from "../../../projects/up/options.js";
import { type PlannedUp, planUp, projectPlan } from "../../../projects/up/plan.js";
import { revisedText } from "../../../projects/up/plan-text.js";
import { deploymentsOf } from "../../../projects/up/pods.js";
import { readProject, type Selection } from "../../../projects/up/read-project.js";
import { review } from "../../../projects/up/review.js";
import { needsPreparation, submitUp } from "../../../projects/up/submit.js";
import { readAhead } from "../../../read-ahead.js";
import { reportFailure } from "./report-failure.js";
import { printSummary, readEndpoints } from "./summary.js";
import { WaitHint } from "./wait-hint.js";

/** `flotilla compose up`. */
export function upCommand(
  invocation: Invocation,
  names: readonly string[],
  options: UpOptions,
): Promise<void> {
  return up(invocation, names, withWaitSetting(options, invocation.environment));
}

/** Deploys services for `up`, `create` or `run`. Nothing changes before the plan is printed. */
export async function up(
  invocation: Invocation,
  names: readonly string[],
  options: UpOptions,
): Promise<void> {
  const beganMs = performance.now();
  const selection = await loadSelection(invocation, names, options);
  if (foregroundOption(options) === undefined) {
    return deployInTurn(invocation, selection, options, beganMs);
  }

  // In the foreground, the deployment only starts the services. A container's exit is the result.
  const { untilExit } = await import("./until-exit.js");
  return untilExit(invocation, selection, options, (watched) => {
    const startOnly = { ...options, awaited: new Set<string>(), watched };
    return deployInTurn(invocation, selection, startOnly, beganMs);
  });
}

/** Checks the options and loads the Compose files. */
async function loadSelection(
  invocation: Invocation,
  names: readonly string[],
  options: UpOptions,
): Promise<Selection> {
  try {
    checkOptions(options);
    const loaded = await loadWithSelection(invocation, names);
    return { ...loaded, names };
  } catch (error) {
    await reportFailure(invocation, names, options, error);
    throw error;
  }
}

/**
 * Deploys the selected services once the project has no other deployment. The conversion depends on
 * what is deployed, so each wait is followed by a whole new attempt.
 */
async function deployInTurn(
  invocation: Invocation,
  selection: Selection,
  options: UpOptions,
  beganMs: number,
): Promise<void> {
  const { context } = invocation;
  const project = selection.project.name;
  await using ticket = new QueueTicket(context, project, beganMs);
  try {
    await warnOfOtherDirectory(invocation, selection.project);
    for (;;) {
      const outcome = await attemptDeployment(invocation, selection, options, ticket);
      if (outcome === "done") return;
      await ticket.wait();
    }
  } catch (error) {
    if (!ticket.isUsed)
      await reportFailure(invocation, selection.names, options, error, { project, id: ticket.id });
    throw error;
  }
}

/** Converts, plans, submits and follows a deployment. Returns `busy` if another one comes first. */
async function attemptDeployment(
  invocation: Invocation,
  selection: Selection,
  options: UpOptions,
  ticket: QueueTicket,
): Promise<"done" | "busy"> {
  const { context } = invocation;
  const read = await readProject(invocation, selection, options);
  if (read.deployments.some(isActiveDeployment) && !options.dryRun) return "busy";

  // Read the summary's endpoints during the planning. They are used only if nothing changes.
  const endpoints = readAhead(readEndpoints(context.api, read.services));

  const planned = await planUp(context, read, options);
  const { plan, isLimited } = planned;
  await review(context, planned.read, plan, options);
  warnOfOmittedFiles(context, read.source);
  await warnOfOmittedEdits(invocation, read, options);
  if (options.dryRun) return "done";

  const isUpToDate = planned.isSettled && !needsPreparation(plan);
  if (isUpToDate) {
    if (options.start === false) await context.output.show(plan, () => "");
    else
      await printSummary(context, plan, planned.read.services, {
        isLimited,
        containers: [],
        endpoints,
        wait: options.wait,
      });
    return "done";
  }

  let submitted: SubmittedDeployment;
  try {
    submitted = await submitUp(invocation, planned, ticket, options);
  } catch (error) {
    if (isOvertaken(error)) return "busy";
    throw error;
  }
  await followToSummary(context, planned, submitted, options);
  return "done";
}

/** Prints how the submitted plan differs from the printed one, then the progress, and then the summary. */
async function followToSummary(
  context: Context,
  planned: PlannedUp,
  submitted: SubmittedDeployment,
  options: UpOptions,
): Promise<void> {
  const { api, output } = context;
  const { read, plan: printed, isLimited } = planned;
  const { services, data } = read;

  // An image that was built or pulled meanwhile can change the plan.
  const revised = withEstimate(projectPlan(read, submitted.plan, options), printed);
  await output.say(revisedText(printed, revised, deploymentsOf(services)));
  const pause = pauseWarning(revised);
  if (pause && pause !== pauseWarning(printed)) context.warn(pause);

  const onlyCreates = options.start === false;
  const editedPaths = read.outdatedMounts;
  using hint = new WaitHint(context, services, options);
  const { containers } = await follow(context, {
    ...submitted,
    onlyCreates,
    editedPaths,
    onProgress: (state) => hint.observe(state),
  });

  // The result lists the images and uploads that this command has sent.
  const result = { ...revised, images: printed.images, uploads: printed.uploads };
  if (onlyCreates) return output.show(result, () => "");
  if (data.conversion.hostPaths.length > 0)
    await data.warnOfSplitPaths(services, await readSnapshot(api));
  await printSummary(context, result, services, { isLimited, containers, wait: options.wait });
}
