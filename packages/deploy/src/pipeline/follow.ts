import type { DeploymentInfo, DeploymentPlan } from "@flotilla/client";
import { missedBy } from "@flotilla/client/internal";
import { callOptions, type DeployContext } from "../context.js";
import { DeployError } from "../errors.js";
import { requireDone } from "./require-done.js";

/** A deployment of any kind that the cluster has. */
export interface FollowedDeployment {
  readonly deployment: Pick<DeploymentInfo, "project" | "id"> & Partial<DeploymentInfo>;
  /** Absent if another client has submitted the deployment. */
  readonly plan?: DeploymentPlan | undefined;
}

/**
 * Reports a deployment's progress and warnings until it has ended. Rejects unless it is done, and has left
 * nothing undone that the caller has not accepted.
 */
export async function followToEnd(
  context: DeployContext,
  followed: FollowedDeployment,
): Promise<DeploymentInfo> {
  const deployment = await followTasks(context, followed);
  requireDone(context, deployment.undone, deployment);
  return deployment;
}

/** Resolves with the last state of a deployment that is done, and rejects for any other. */
async function followTasks(
  context: DeployContext,
  { deployment, plan }: FollowedDeployment,
): Promise<DeploymentInfo> {
  const { api, warn } = context;
  const { project, id, action } = deployment;

  // Warn while the user can still cancel. An `up` has reported these warnings with its plan.
  const earlyWarnings = action === "up" ? [] : (plan?.warnings ?? []);
  for (const message of earlyWarnings) warn({ code: "cluster", message });

  const latest = await reportProgress(context, project, id);
  for (const message of latest.warnings) {
    if (!earlyWarnings.includes(message)) warn({ code: "cluster", message });
  }
  if (latest.phase !== "done") {
    const undoId = latest.undo?.deployment;
    throw errorOf(latest, undoId ? await reportProgress(context, project, undoId) : undefined);
  }
  if (latest.undone !== undefined || !plan?.reaches?.length) return latest;

  // A leader that still runs 0.7.0 records nothing, and a stop must not count as confirmed for that.
  const down = await api.downMachines(callOptions(context));
  return { ...latest, undone: missedBy(latest.action, plan.reaches, down) };
}

/** Reports each state of a deployment, and returns the last. */
async function reportProgress(
  context: DeployContext,
  project: string,
  id: string,
): Promise<DeploymentInfo> {
  // The stream ends with the outcome, so it has at least one state.
  let latest!: DeploymentInfo;
  for await (const state of context.api.deployments.follow(project, id, callOptions(context))) {
    latest = state;
    await context.report({ type: "progress", deployment: state });
  }
  context.signal?.throwIfAborted();
  return latest;
}

/** Returns the first failure of a deployment as an error. One without a failure was cancelled. */
function errorOf(deployment: DeploymentInfo, rollback: DeploymentInfo | undefined): DeployError {
  const { project, action, phase, services } = deployment;
  const failure = services.find((service) => service.failure)?.failure ?? deployment.failure;
  const code = phase === "cancelled" ? "cancelled" : "deployment-failed";
  if (failure !== undefined) {
    const { message, hint, details } = failure;
    return new DeployError(code, message, { hint, details, deployment, rollback });
  }
  const hint = `flotilla compose -p ${project} ps shows the result`;
  const message = `the ${action} of project ${project} was cancelled`;
  return new DeployError(code, message, { hint, deployment });
}
