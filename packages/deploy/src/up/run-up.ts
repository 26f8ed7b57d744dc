// The steps of an `up`, from loaded files to a finished deployment. The command and the library share them.
import type { DeploymentInfo, SubmittedDeployment } from "@flotilla/client";
import { isActiveDeployment, isOvertaken, type QueueTicket } from "@flotilla/client/internal";
import { abortable } from "@flotilla/internal";
import type { UpContext } from "../context.js";
import { followToEnd } from "../deployment/follow.js";
import { queueTicket } from "../deployment/queue.js";
import { reportFailure } from "../deployment/report-failure.js";
import type { Selection } from "../project/selection.js";
import { readSnapshot } from "../project/snapshot.js";
import { warnOfOmittedFiles } from "../source/read-source.js";
import { checkPlan } from "./check-plan.js";
import { externalNetworksOf, warnOfDownNetworks } from "./networks.js";
import { type PlannedUp, planUp, projectPlan } from "./plan.js";
import { type ProjectPlan, withEstimate } from "./project-plan.js";
import { type ReadProject, readProject } from "./read-project.js";
import type { UpSettings } from "./settings.js";
import { needsPreparation, submitUp } from "./submit.js";

/** Gives the command the converted project, which events do not have. */
export interface UpObserver {
  /** The project is converted, and is about to be planned. */
  onRead?(read: ReadProject): void;
  /** The plan has passed its checks. */
  onChecked?(planned: PlannedUp): Promise<void>;
  /** The cluster has the deployment. An image that was built or pulled meanwhile can change the plan. */
  onSubmitted?(
    planned: PlannedUp,
    submitted: SubmittedDeployment,
    revised: ProjectPlan,
  ): Promise<void>;
}

/** One `up`. */
export interface Up {
  readonly selection: Selection;
  readonly settings: UpSettings;
  /** The time at which the caller began, from `performance.now()`. It decides the place in the queue. */
  readonly beganMs: number;
  readonly observer?: UpObserver;
}

/** The result of an `up` that has succeeded. */
export interface UpOutcome {
  readonly planned: PlannedUp;
  /** The plan that was carried out, with the images and uploads that were sent for it. */
  readonly plan: ProjectPlan;
  /** Absent after a dry run, and if the project was up to date. */
  readonly deployment?: DeploymentInfo;
}

/**
 * Deploys the selected services once the project has no other deployment. The conversion depends on
 * what is deployed, so each wait is followed by a whole new attempt.
 */
export async function runUp(context: UpContext, up: Up): Promise<UpOutcome> {
  const { selection, settings, beganMs } = up;
  const project = selection.project.name;
  await using ticket = queueTicket(context, project, beganMs);
  try {
    for (;;) {
      const outcome = await attempt(context, up, ticket);
      if (outcome !== "busy") return outcome;
      await ticket.wait();
    }
  } catch (error) {
    if (!ticket.isUsed && !settings.dryRun) {
      const failed = { services: selection.names, from: settings.copy?.from, error, id: ticket.id };
      await reportFailure(context, { findProject: () => project, ...failed });
    }
    throw error;
  }
}

/** Plans, submits and follows a deployment. Returns `busy` if another one comes first. */
async function attempt(
  context: UpContext,
  up: Up,
  ticket: QueueTicket,
): Promise<UpOutcome | "busy"> {
  const { settings } = up;
  // The planning changes nothing, so an abort need not wait for its requests.
  const planned = await abortable(makePlan(context, up), context.signal);
  if (planned === "busy") return "busy";

  if (!settings.dryRun) {
    await context.consent.require(planned.plan.consequences);
    await planned.read.data.recordPaths();
  }

  const isUpToDate = planned.isSettled && !needsPreparation(planned.plan);
  if (settings.dryRun || isUpToDate) return { planned, plan: planned.plan };

  let submitted: SubmittedDeployment;
  try {
    submitted = await submitUp(context, planned, ticket, settings);
  } catch (error) {
    if (isOvertaken(error)) return "busy";
    throw error;
  }
  return finish(context, up, planned, submitted);
}

/** Converts the project, has the cluster plan it, and checks the plan. It changes nothing. */
async function makePlan(
  context: UpContext,
  { selection, settings, observer }: Up,
): Promise<PlannedUp | "busy"> {
  const read = await readProject(context, selection, settings);
  context.signal?.throwIfAborted();
  if (read.deployments.some(isActiveDeployment) && !settings.dryRun) return "busy";
  observer?.onRead?.(read);

  const unchecked = await planUp(context, read, settings);
  const names = read.services.map(({ service }) => service);
  if (!unchecked.isLimited)
    await warnOfDownNetworks(context, externalNetworksOf(read.project, names));
  const consequences = await checkPlan(context, unchecked, settings);
  const plan = { ...unchecked.plan, ...(consequences.length > 0 && { consequences }) };
  const planned = { ...unchecked, plan };
  await observer?.onChecked?.(planned);
  warnOfOmittedFiles(context, read.source);
  await context.report({ type: "planned", plan: planned.plan });
  return planned;
}

/** Follows a submitted deployment to its end, and checks where it has placed the services. */
async function finish(
  context: UpContext,
  { settings, observer }: Up,
  planned: PlannedUp,
  submitted: SubmittedDeployment,
): Promise<UpOutcome> {
  const { read, plan: checked } = planned;
  const revised = withEstimate(projectPlan(read, submitted.plan, settings), checked);
  await observer?.onSubmitted?.(planned, submitted, revised);
  await context.report({ type: "submitted", deployment: submitted.deployment });
  const deployment = await followToEnd(context, submitted);

  if (settings.start !== false && read.data.conversion.hostPaths.length > 0) {
    const snapshot = await abortable(readSnapshot(context.api), context.signal);
    await read.data.warnOfSplitPaths(read.services, snapshot);
  }

  // The submitted plan lacks the consequences that only the client can see.
  const all = [...(checked.consequences ?? []), ...(revised.consequences ?? [])];
  const consequences = [...new Map(all.map((each) => [each.name, each])).values()];
  const plan = {
    ...revised,
    images: checked.images,
    uploads: checked.uploads,
    ...(consequences.length > 0 && { consequences }),
  };
  return { planned, plan, deployment };
}
