/** Describes the plan of an update, or of the rollback that undoes one. */
import type { CheckpointPlan, DataRollbackPlan, DeploymentPlan } from "@flotilla/client";
import { describePause, downtimeWarning } from "@flotilla/internal/compose";
import { shortDigest } from "../format.js";
import type { Choice } from "./action.js";

/** Returns what happens to the data, the images and the containers, in that order. */
export function stepsOf(plan: DeploymentPlan): string[] {
  const { checkpoint, restoresData, updates = [], containers } = plan;
  const dataSteps = restoresData ? restoreSteps(restoresData) : checkpointSteps(checkpoint);
  const imageSteps = updates.map(
    ({ services, from, to }) =>
      `Update ${services.join(", ")} from ${shortDigest(from)} to ${shortDigest(to)}`,
  );
  const containerSteps = containers.map(
    ({ action, name, containerName = name }) =>
      `${action[0]?.toUpperCase()}${action.slice(1)} ${containerName}`,
  );
  return [...dataSteps, ...imageSteps, ...containerSteps];
}

/** Returns the warnings that the command prints. A restore stops all containers, which its dialog says. */
export function warningsOf({ warnings, checkpoint, restoresData }: DeploymentPlan): string[] {
  const downtime = checkpoint && !restoresData ? downtimeWarning(checkpoint) : undefined;
  return downtime === undefined ? [...warnings] : [...warnings, downtime];
}

/** Returns a choice for each of the plan's offers. Its key is a name for the request's `leaveOut`. */
export function choicesOf({ checkpoint, restoresData }: DeploymentPlan): Choice[] {
  const { offers = [] } = restoresData ?? checkpoint ?? {};
  return offers.map(({ name, reason }) => ({ key: name, label: `Leave out ${name} (${reason})` }));
}

function restoreSteps({ data, omitted }: DataRollbackPlan): string[] {
  return [
    ...data.map(({ name, path = name }) => `Restore ${path}`),
    ...omitted.map(({ name, reason }) => `Do not restore ${name}: ${reason}`),
  ];
}

function checkpointSteps(checkpoint: CheckpointPlan | undefined): string[] {
  if (checkpoint === undefined) return [];
  const { reason, data, omitted, pauseMs } = checkpoint;

  const steps = data.map((datum) => {
    const step = `Take a checkpoint of ${datum.path ?? datum.name}`;
    const pause = describePause(datum);
    return pause === undefined ? step : `${step}; this ${pause}`;
  });
  if (pauseMs !== undefined && data.some(({ writers }) => writers.length > 0)) {
    steps.push(`Pause for an estimated ${Math.ceil(pauseMs / 1_000)} s`);
  }
  if (reason !== undefined) steps.push(`Take no checkpoint: ${reason}`);
  return [
    ...steps,
    ...omitted.map(({ name, reason }) => `Take no checkpoint of ${name}: ${reason}`),
  ];
}
