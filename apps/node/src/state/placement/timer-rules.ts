import type { UnitJob } from "@flotilla/scheduler";
import type { UnitModel } from "@flotilla/units";
import { isClusterTimer, timedRunOf } from "../runs/launch.js";
import type { UnitModels } from "../units/unit-models.js";
import type { ClusterView } from "../view/cluster-view.js";
import { modelOf } from "./ties.js";

/**
 * Returns the timer whose placement rules apply to a unit's current run: the one that has launched it,
 * or else the unit's own timer if MachineOf= names it. Pass `elapsing` for a run that this timer is
 * about to launch.
 */
export function rulingTimer(
  job: UnitModel,
  view: ClusterView,
  models: UnitModels,
  elapsing?: string,
): string | undefined {
  const { name } = job.name;
  if (job.fleet.global) return undefined;
  const named = job.fleet.machineOf.find(
    (other) => other.endsWith(".timer") && startsUnit(modelOf(other, view, models), name),
  );
  // A container goes where its pod is.
  if (job.container?.pod) return named;
  if (elapsing !== undefined) return elapsing;

  const timed = timedRunOf(view, name);
  // An earlier release never placed such a run. The update must not make up for it.
  if (timed === undefined && named !== undefined && isOfLastElapse(name, named, view)) {
    return undefined;
  }
  return timed?.timer ?? named;
}

/** Tells whether a unit's desired state is unchanged since its timer last elapsed. */
export function isOfLastElapse(unit: string, timer: string, view: ClusterView): boolean {
  const [desired, record] = [view.desired.get(unit), view.timers.get(timer)];
  if (desired === undefined || record?.value.elapsedAt === undefined) return false;
  return desired.modRevision <= record.modRevision;
}

/** Returns a job that must also satisfy the rules of its timer. Its own preferences come first. */
export function withTimerRules(job: UnitJob, timer: Omit<UnitJob, "desired">): UnitJob {
  const [own, other] = [job.fleet, timer.fleet];
  const machineMetadata = new Map(own.machineMetadata);
  for (const [key, values] of other.machineMetadata) {
    const accepted = own.machineMetadata.get(key) ?? values;
    machineMetadata.set(
      key,
      values.filter((value) => accepted.includes(value)),
    );
  }
  const [machineId, shorter = ""] = [own.machineId, other.machineId]
    .filter((id) => id !== undefined)
    .sort((a, b) => b.length - a.length);
  const replaces = own.replaces ?? other.replaces;
  const fleet = {
    ...own,
    machineMetadata,
    // No machine has two IDs, and the scheduler's refusal then shows both.
    ...(machineId && {
      machineId: machineId.startsWith(shorter) ? machineId : `${machineId}+${shorter}`,
    }),
    ...(replaces && { replaces }),
    // Under fleet, these lines kept the two together.
    machineOf: [...new Set([...own.machineOf, ...other.machineOf])].filter(
      (name) => name !== job.name && name !== timer.name,
    ),
    // No timer is on a machine, so keep the jobs of conflicting timers apart.
    conflicts: [
      ...own.conflicts,
      ...other.conflicts.map((glob) => glob.replace(/\.timer$/, ".service")),
    ],
  };
  const affinity = [...(job.affinity ?? []), ...(timer.affinity ?? [])];
  const requests = { ...timer.requests, ...job.requests };
  return { ...timer, ...job, fleet, affinity, requests };
}

function startsUnit(model: UnitModel | undefined, unit: string): boolean {
  return model !== undefined && isClusterTimer(model) && model.timer?.unit === unit;
}
