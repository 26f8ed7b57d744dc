import type { CheckpointInfo, KnownFinding } from "@flotilla/client";
import { machineDown } from "@flotilla/client/internal";
import { nameOfMachine } from "../../../state/membership/roster.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import { checkpointsOf, machinesOf } from "../../data/index.js";
import type { Feature, FeatureContext } from "../../feature.js";
import { cannotRemove, PROJECT_LEFTOVERS, REVISION_CHECKPOINTS } from "../../projects/index.js";
import { requestedCheckpoints } from "./plan/policy.js";
import { checkpointRoutes } from "./routes.js";

export { ExpiryController } from "./expiry.js";
export { findCheckpoint } from "./plan/choose.js";
export { type Fill, withFill } from "./plan/plan-fill.js";

/** The share of checkpoints in the feature. */
export type Checkpoints = Required<Pick<Feature, "contributions" | "start">>;

/** Adds checkpoints to the projects' revisions and to the API. */
export function openCheckpoints(context: FeatureContext): Checkpoints {
  const { view } = context;
  const descriptions = REVISION_CHECKPOINTS.contribute((project) =>
    describeCheckpoints(view, project),
  );
  const removalCheck = PROJECT_LEFTOVERS.contribute({
    async check(project) {
      const { revision } = requestedCheckpoints(view, project)[0] ?? {};
      const hint = `flotilla compose -p ${project} rm-checkpoint ${revision}`;
      if (revision) throw cannotRemove(project, `revision ${revision} has a checkpoint`, hint);
    },
    remove: async () => {},
  });
  return {
    contributions: [descriptions, removalCheck],
    start({ router }) {
      checkpointRoutes(router, context);
    },
  };
}

/** Describes a project's checkpoints, by revision. */
export function describeCheckpoints(
  view: ClusterView,
  project: string,
): Map<number, CheckpointInfo> {
  return new Map(
    checkpointsOf(view, project).map(({ revision, at, pausedMs, parts }) => {
      const sizeBytes = parts.reduce((sum, part) => sum + (part.sizeBytes ?? 0), 0);
      return [revision, { at, sizeBytes, pausedMs, data: parts.map(({ name }) => name) }];
    }),
  );
}

/** Finds rollbacks that wait for a machine which is down. */
export function checkpointFindings(view: ClusterView): KnownFinding[] {
  return [...view.records.checkpoint.values()].flatMap(({ value: { project, staged } }) =>
    (staged?.committed ? machinesOf({ parts: [], staged }) : [])
      .filter((machine) => !view.machines.has(machine))
      .map((machine) => nameOfMachine(view, machine))
      .map(
        (name): KnownFinding => ({
          severity: "warning",
          code: "checkpoint-restore-waits",
          where: project || "cluster",
          key: name,
          what: `${name} is down, and has yet to put the restored data in place`,
          hint: "start it; it finishes the restore before it starts the containers",
          causedBy: [machineDown(name)],
        }),
      ),
  );
}
