import type { UnitStatus } from "@flotilla/supervisor";
import { modelOf, waitsFor } from "../../state/placement/ties.js";
import { failureCauseOf, isRecovering, isServing, readinessOf } from "../../state/readiness.js";
import { hasEnded, runOf } from "../../state/runs/run.js";
import type { UnitModels } from "../../state/units/unit-models.js";
import type { ClusterView } from "../../state/view/cluster-view.js";

/** This machine's units, as the supervisor and the cluster see them. */
export interface LocalUnits {
  readonly view: ClusterView;
  readonly models: UnitModels;
  readonly machineId: string;
  readonly statuses: readonly Pick<UnitStatus, "name" | "active">[];
}

/** The units that are active and healthy, and that a new release must therefore keep so. */
export function healthyUnits(units: LocalUnits): string[] {
  return units.statuses
    .filter(({ name, active }) => active === "active" && faultOf(name, units) === undefined)
    .map(({ name }) => name);
}

/** Describes the first expected unit that is not healthy. Units that were stopped or moved do not count. */
export function unitProblem(expected: readonly string[], units: LocalUnits): string | undefined {
  const { view, machineId, statuses } = units;
  const activeStates = new Map(statuses.map(({ name, active }) => [name, active]));
  for (const name of expected) {
    if (view.desired.get(name)?.value.state !== "launched") continue;
    const state = view.states.get(name)?.get(machineId)?.value;
    const active = activeStates.get(name);
    const place = view.schedule.get(name)?.value.machine;
    if (active === undefined && place !== machineId && state === undefined) {
      if (view.failures.get(name)?.value.on.includes(machineId)) return `${name} has failed`;
      if (place === undefined && isAwaited(name, units)) return `${name} is not scheduled`;
      continue;
    }
    if (active === "inactive" && hasEnded(runOf(view, name, machineId))) continue;
    if (active !== "active") return `${name} is ${active ?? "not loaded"}`;
    const fault = faultOf(name, units);
    if (fault !== undefined) return `${name} is ${fault}`;
  }
  return undefined;
}

/** Whether a unit can run only on this machine, and so has to return to it after a reboot. */
function isAwaited(name: string, { view, models, machineId }: LocalUnits): boolean {
  const model = modelOf(name, view, models);
  const { availability = "active" } = view.machines.get(machineId)?.value ?? {};
  return model !== undefined && availability === "active" && waitsFor(model, machineId, view);
}

/** Returns a word for an active unit that does not work, according to its published state. */
function faultOf(name: string, { view, machineId }: LocalUnits): string | undefined {
  const state = view.states.get(name)?.get(machineId)?.value;
  if (state === undefined) return undefined;
  if (isRecovering(state)) return "restarting";
  const readiness = readinessOf(state);
  if (isServing(state) || readiness === "completed") return undefined;
  return failureCauseOf(state) === "unhealthy" ? "unhealthy" : readiness;
}
