/** Describes the plan of an update, or of the rollback that undoes one. */
import type {
  CheckpointData,
  CheckpointPlan,
  DataRollbackPlan,
  DeploymentPlan,
} from "@flotilla/client";
import { describePause, downtimeWarning } from "@flotilla/internal/compose";
import { withVolumeNames } from "../state/resource-names.js";
import type { Choice } from "./action.js";

/** Returns what happens to the data and the containers, in that order. */
export function stepsOf({ checkpoint, restoresData, containers }: DeploymentPlan): string[] {
  const dataSteps = restoresData ? restoreSteps(restoresData) : checkpointSteps(checkpoint);
  const containerSteps = containers.map(
    ({ action, name, containerName = name }) =>
      `${action[0]?.toUpperCase()}${action.slice(1)} ${containerName}`,
  );
  return [...dataSteps.map(withVolumeNames), ...containerSteps];
}

/** Returns the warnings that the command prints. A restore stops all containers, which its dialog says. */
export function warningsOf({ warnings, checkpoint, restoresData }: DeploymentPlan): string[] {
  const downtime = checkpoint && !restoresData ? downtimeWarning(checkpoint) : undefined;
  return (downtime === undefined ? warnings : [...warnings, downtime]).map(withVolumeNames);
}

/**
 * Returns a choice for each volume and path of an update's checkpoint, or for each shared folder that a
 * rollback restores. Its key is a name for the request's `leaveOut`.
 */
export function choicesOf({ checkpoint, restoresData }: DeploymentPlan): Choice[] {
  if (restoresData) {
    const { offers = [] } = restoresData;
    return offers.map(({ name, reason }) => ({ key: name, label: name, warning: reason }));
  }

  const { data = [], offers = [] } = checkpoint ?? {};
  return data.map((datum) => {
    const key = datum.path ?? datum.name;
    const offer = offers.find(({ name }) => name === key);
    const warning = offer && withVolumeNames(offer.reason);
    return { key, label: nameOf(datum), detail: describePause(datum), warning };
  });
}

function nameOf({ name, path }: CheckpointData): string {
  return path ?? withVolumeNames(name);
}

function restoreSteps({ data, omitted }: DataRollbackPlan): string[] {
  return [
    ...data.map((datum) => `Restore ${nameOf(datum)}`),
    ...omitted.map(({ name, reason }) => `Do not restore ${name}: ${reason}`),
  ];
}

function checkpointSteps(checkpoint: CheckpointPlan | undefined): string[] {
  if (checkpoint === undefined) return [];
  const { reason, data, omitted, pauseMs } = checkpoint;

  const pauses = pauseMs !== undefined && data.some(({ writers }) => writers.length > 0);
  const pause = pauses ? `, with a pause of about ${Math.ceil(pauseMs / 1_000)} s` : "";
  return [
    reason === undefined ? `Take a checkpoint${pause}` : `Take no checkpoint: ${reason}`,
    ...omitted.map(({ name, reason }) => `Leave out ${name}: ${reason}`),
  ];
}
