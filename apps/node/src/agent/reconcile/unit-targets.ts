import { hasHiddenValues } from "@flotilla/client/internal";
import type { LocalSupervisor } from "@flotilla/supervisor";
import { isTrial } from "../../state/membership/trial.js";
import type { ClusterPlanner } from "../../state/placement/cluster-planner.js";
import { runnableModel } from "../../state/placement/cluster-state.js";
import { fileOn } from "../../state/rollouts/file-on.js";
import { launchOf } from "../../state/runs/launch.js";
import { holdsNothing, runOf } from "../../state/runs/run.js";
import { isLeftOver } from "../../state/units/pods.js";
import type { UnitModels } from "../../state/units/unit-models.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { unreadableOfUnit } from "../../state/view/unreadable.js";
import type { RunRecorder } from "../runs/run-recorder.js";
import { isFrozen } from "./frozen-target.js";
import type { UnitTarget, UnitWorker } from "./unit-worker.js";

/** The parts of the daemon that {@link unitTargets} reads. */
export interface TargetSources {
  readonly view: ClusterView;
  readonly supervisor: LocalSupervisor;
  readonly models: UnitModels;
  /** Selects the global units for this machine. */
  readonly planner: ClusterPlanner;
  readonly machineId: string;
  /** Knows which launches have run already. */
  readonly runs?: Pick<RunRecorder, "exitOf" | "hasStarted" | "restore">;
}

/** Returns the units that this machine should have. It looks only at its own units and the global ones. */
export function unitTargets(
  options: TargetSources,
  workers: ReadonlyMap<string, UnitWorker>,
): Map<string, UnitTarget> {
  const { view, models, planner, machineId } = options;
  const globals = new Set(planner.globalUnits(machineId));
  const targets = new Map<string, UnitTarget>();
  for (const name of new Set([...view.scheduledOn(machineId), ...globals])) {
    const model = runnableModel(name, view, models);
    const file = fileOn(view, name, machineId);
    const desired = view.desired.get(name)?.value.state ?? "inactive";
    if (model === undefined || desired === "inactive" || file === undefined) continue;
    if (unreadableOfUnit(view, name) !== undefined || isLeftOver(file.content, view)) continue;
    if (model.fleet.global && !globals.has(name)) continue;
    const { hash, content } = file;
    // An exposed worker has such files of the units that its manager does not count as placed there.
    if (hasHiddenValues(content)) continue;
    const launch = model.timer && isTrial(view) ? undefined : launchOf(view, name, hash);
    const exit = launch && options.runs?.exitOf(name, launch, models.get(name, file));
    const finished = holdsNothing(runOf(view, name)) || !!exit;
    targets.set(name, { hash, content, launch, finished, ...(exit && { exit }) });
  }
  for (const [name, { loaded }] of workers) {
    const content = targets.has(name) ? undefined : options.supervisor.content(name);
    if (loaded === undefined || content === undefined) continue;
    const current = { hash: loaded.hash, content, launch: loaded.launch, finished: false };
    if (isFrozen(name, current, options)) targets.set(name, current);
  }
  return targets;
}
