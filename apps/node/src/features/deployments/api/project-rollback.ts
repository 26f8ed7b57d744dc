import type { ProjectRollback } from "@flotilla/client";
import { NodeError } from "../../../errors.js";
import { limited } from "../../../limited.js";
import { waitUntil } from "../../volumes/index.js";
import type { Submitted } from "../accept/deployer.js";
import type { DeployerOptions } from "../accept/parts.js";
import { isWrite } from "../plan/program.js";

/** Less than the 10 minutes that clients wait for a rollback's response. */
const ROLLBACK_MS = 540_000;

/**
 * Waits until a rollback has written all of its rollouts and units. Throws NodeError if it has
 * failed, except in a rollout, which the client follows itself.
 */
export async function untilWritten(
  { stored: { project, id }, program }: Submitted,
  signal: AbortSignal,
  { view, deployments }: Pick<DeployerOptions, "view" | "deployments">,
): Promise<void> {
  const isWritten = (): boolean => {
    const { phase, tasks = [] } = deployments.find(project, id)?.record ?? {};
    const writesLeft = tasks.some(({ step }, index) =>
      program.tasks[index]?.steps.slice(step).some(isWrite),
    );
    return phase !== "running" || !writesLeft;
  };
  await waitUntil(view, limited(signal, ROLLBACK_MS), isWritten).catch(() => undefined);

  const { failure } = deployments.get(project, id).record;
  if (failure === undefined || failure.code === "rollout-failed") return;
  throw new NodeError(
    "project-conflict",
    failure.message,
    failure.hint ? { hint: failure.hint } : {},
  );
}

/** Returns the response, which names the rollouts and units for the client to follow. */
export function asRollback({
  stored: { record },
  program: { plan, tasks },
}: Submitted): ProjectRollback {
  const steps = tasks.flatMap((task) => task.steps);
  return {
    restores: plan.restores ?? 0,
    ...(record.revision && { revision: record.revision }),
    rollouts: steps.flatMap((step) => (step.type === "rollout" ? step.unit : [])),
    created: steps.flatMap((step) => (step.type === "put" && step.file ? step.units : [])),
    destroyed: steps.flatMap((step) => (step.type === "destroy" ? step.units : [])),
  };
}
