import { readFileSync } from "node:fs";
import { resolve } from "node:path";
import { type CheckpointInfo, type Finding, machineDown } from "@flotilla/client";
import type { ClusterView } from "../../../state/cluster-view.js";
import { nameOfMachine } from "../../../state/roster.js";
import type { Backups } from "../../backups/index.js";
import type { Feature, FeatureContext } from "../../feature.js";
import { cannotRemove, type Projects } from "../../projects/index.js";
import type { Volumes } from "../../volumes/index.js";
import { Coordinator } from "./controller/coordinator.js";
import { CheckpointDisk } from "./machine/checkpoint-disk.js";
import { askMachines, sessionRoute } from "./machine/routes.js";
import { Sessions } from "./machine/sessions.js";
import { CHECKPOINT_CAPABILITY, checkpointsOf, FREEZER_CAPABILITY, machinesOf } from "./records.js";
import { checkpointRoutes } from "./routes.js";

export { type Fill, withFill } from "./plan/plan-fill.js";
export { CHECKPOINT_KINDS, checkpointConstraint } from "./records.js";

/** The share of checkpoints in the feature. */
export interface Checkpoints
  extends Required<Pick<Feature, "capabilities" | "checks" | "start" | "close">> {
  readonly coordinator: Coordinator;
}

/** Opens this machine's checkpoints. From then on, it holds back units whose data is being replaced. */
export function openCheckpoints(
  context: FeatureContext,
  needs: { readonly volumes: Volumes; readonly backups: Backups; readonly projects: Projects },
): Checkpoints {
  const { view, directory } = context;
  const { local, freeze } = needs.volumes;
  const closing = new AbortController();
  const disk = new CheckpointDisk(local, resolve(directory.path));
  const { holds } = needs.backups;
  const sessions = new Sessions({ ...context, disk, holds, freeze, closing: closing.signal });
  const ask = askMachines(context, sessions);
  const coordinator = new Coordinator({ ...context, ask, now: () => performance.now() });
  needs.projects.revisions.checkpoints.push((project) => describeCheckpoints(view, project));
  needs.projects.leftovers.push({
    async check(project) {
      const { revision } = checkpointsOf(view, project)[0] ?? {};
      const hint = `flotilla compose -p ${project} rm-checkpoint ${revision}`;
      if (revision) throw cannotRemove(project, `revision ${revision} has a checkpoint`, hint);
    },
    remove: async () => {},
  });
  const hasFreezer =
    process.getuid?.() === 0 && / cgroup2 /.test(readFileSync("/proc/self/mounts", "utf8"));
  return {
    coordinator,
    capabilities: [CHECKPOINT_CAPABILITY, ...(hasFreezer ? [FREEZER_CAPABILITY] : [])],
    checks: { cluster: () => checkpointFindings(view) },
    start({ router, engine }) {
      sessionRoute(router, sessions);
      checkpointRoutes(router, context);
      engine?.addController("checkpoints", coordinator);
    },
    close: async () => closing.abort(),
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
function checkpointFindings(view: ClusterView): Finding[] {
  return [...view.records.checkpoint.values()].flatMap(({ value: { project, staged } }) =>
    (staged?.committed ? machinesOf({ parts: [], staged }) : [])
      .filter((machine) => !view.machines.has(machine))
      .map((machine) => nameOfMachine(view, machine))
      .map(
        (name): Finding => ({
          ...{ severity: "warning", code: "checkpoint-restore-waits", where: project, key: name },
          what: `${name} is down, and has yet to put the restored data in place`,
          hint: "start it; it finishes the restore before it starts the containers",
          causedBy: [machineDown(name)],
        }),
      ),
  );
}
