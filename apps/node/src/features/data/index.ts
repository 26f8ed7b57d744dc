import { readFileSync } from "node:fs";
import { resolve } from "node:path";
import type { Feature, FeatureContext, FeatureDefinition } from "../feature.js";
import { projectsFeature } from "../projects/index.js";
import { type Volumes, volumesFeature } from "../volumes/index.js";
import { CheckpointDisk } from "./machine/checkpoint-disk.js";
import { Holds } from "./machine/holds.js";
import { askMachines, sessionRoute } from "./machine/routes.js";
import { Sessions } from "./machine/sessions.js";
import type { AskMachine } from "./protocol.js";
import {
  CHECKPOINT_CAPABILITY,
  CHECKPOINT_KINDS,
  checkpointConstraint,
  FREEZER_CAPABILITY,
} from "./records.js";

export type { Hold, UnitFilter } from "./machine/holds.js";
export { requireWhole, UNFINISHED } from "./machine/marks.js";
export { mountsWithin } from "./machine/mounts.js";
export { isWithin, isWriter, type Place, whyNotData, writesTo } from "./places.js";
export { type Operation, type Report, SESSION_MS } from "./protocol.js";
export {
  CHECKPOINT_CAPABILITY,
  type Checkpoint,
  type CheckpointRecord,
  checkpointsOf,
  dropWrites,
  FREEZER_CAPABILITY,
  isOfLiveProject,
  machinesOf,
  type Part,
  type Target,
} from "./records.js";
export type { AskMachine, Holds };

/** The services that the data layer offers to other features. */
export interface Data extends Feature {
  readonly holds: Holds;
  readonly ask: AskMachine;
}

interface Needs {
  readonly volumes: Volumes;
}

/** The data layer. Its hook must be the last. */
export const dataFeature: FeatureDefinition<Data, Needs> = {
  name: "data",
  kinds: CHECKPOINT_KINDS,
  constraint: checkpointConstraint,
  needs: { projects: projectsFeature, volumes: volumesFeature },
  capabilityUsers: {
    [CHECKPOINT_CAPABILITY]: ({ records }) =>
      [...records.checkpoint.values()].map(
        ({ value }) => `a checkpoint of project ${value.project}`,
      ),
  },
  open: openData,
};

async function openData(given: FeatureContext, { volumes }: Needs): Promise<Data> {
  const context = { ...given, log: given.log.child({ part: "data" }) };
  const { local, freeze } = volumes;
  const closing = new AbortController();
  const holds = new Holds(context.log);
  const disk = new CheckpointDisk(local, resolve(context.directory.path));
  const sessions = new Sessions({ ...context, disk, holds, freeze, closing: closing.signal });
  const hasFreezer =
    process.getuid?.() === 0 && / cgroup2 /.test(readFileSync("/proc/self/mounts", "utf8"));
  return {
    holds,
    ask: askMachines(context, sessions),
    hooks: [holds],
    capabilities: [CHECKPOINT_CAPABILITY, ...(hasFreezer ? [FREEZER_CAPABILITY] : [])],
    start({ router, units }) {
      holds.start(units);
      sessionRoute(router, sessions);
    },
    close: async () => closing.abort(),
  };
}
