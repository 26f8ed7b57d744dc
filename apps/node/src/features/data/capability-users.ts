import type { ClusterView } from "../../state/view/cluster-view.js";
import type { FeatureDefinition } from "../feature.js";
import type { CheckpointRecord } from "./records.js";

/** Names what depends on each of the feature's capabilities, so that `update rollback` can refuse. */
export const DATA_CAPABILITY_USERS: NonNullable<FeatureDefinition["capabilityUsers"]> = {
  "live-capture": backupSettings,
  checkpoints: (view) => attemptsIn(view).map(describeCheckpoint),
  "data-layer": restoresInProgress,
  "data-map": nestedCheckpoints,
};

function backupSettings(view: ClusterView): string[] {
  return [...view.records.declaration].flatMap(([project, { value: declaration }]) => {
    const hasSettings = declaration.applied.services.some(({ settings }) => settings?.backups);
    return hasSettings ? `the backup settings of project ${project}` : [];
  });
}

function restoresInProgress(view: ClusterView): string[] {
  const restores = attemptsIn(view).filter((attempt) => attempt.restore);
  return restores.map(() => "a restore from a backup");
}

/** Names the checkpoints that leave out inner data. An earlier release would delete that in a rollback. */
function nestedCheckpoints(view: ClusterView): string[] {
  const nested = attemptsIn(view).filter(({ parts }) => parts.some((part) => part.excluded));
  return nested.map(describeCheckpoint);
}

function attemptsIn(view: ClusterView): CheckpointRecord[] {
  return [...view.records.checkpoint.values()].map(({ value }) => value);
}

function describeCheckpoint({ project }: CheckpointRecord): string {
  return `a checkpoint of project ${project}`;
}
