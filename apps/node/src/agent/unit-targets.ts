import type { LocalSupervisor } from "@flotilla/supervisor";
import type { ClusterPlanner } from "../state/cluster-planner.js";
import { runnableModel } from "../state/cluster-state.js";
import type { ClusterView } from "../state/cluster-view.js";
import { fileOn } from "../state/file-on.js";
import { launchOf } from "../state/launch.js";
import { isLeftOver } from "../state/pods.js";
import { holdsNothing, runOf } from "../state/run.js";
import { isTrial } from "../state/trial.js";
import type { UnitModels } from "../state/unit-models.js";
import { unreadableOfUnit } from "../state/unreadable.js";
import { isFrozen } from "./frozen-target.js";
import type { RunRecorder } from "./runs/run-recorder.js";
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
  readonly runs?: Pick<RunRecorder, "exitOf" | "hasRun" | "restore">;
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
