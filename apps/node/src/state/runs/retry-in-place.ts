import { NEEDS, namedBy, type UnitModel } from "@flotilla/units";
import { followersOf } from "../placement/followed.js";
import { modelOf } from "../placement/ties.js";
import type { StateRecord } from "../records.js";
import type { UnitModels } from "../units/unit-models.js";
import type { ClusterView } from "../view/cluster-view.js";
import { isUp } from "./run.js";

interface Source {
  readonly view: ClusterView;
  readonly models: UnitModels;
}

/**
 * Tells whether a failing unit is retried by its machine, and not by the engine. A global unit has no other
 * machine. A job that leads a working group would stop that group by leaving.
 */
export function isRetriedInPlace(model: UnitModel, machine: string, source: Source): boolean {
  if (model.fleet.global) return true;

  const { view, models } = source;
  const { name } = model.name;
  const stateOf = (unit: string): StateRecord | undefined =>
    view.states.get(unit)?.get(machine)?.value;
  if (model.service?.type !== "oneshot" || stateOf(name)?.active !== "failed") return false;

  const followers = followersOf(name, view, models).flatMap((unit) => stateOf(unit) ?? []);
  // A unit that requires the job has gone down with it, and returns only with the whole group.
  return followers.some(isUp) && !isRequiredOn(machine, name, source);
}

function isRequiredOn(machine: string, job: string, { view, models }: Source): boolean {
  return [...view.states].some(([unit, states]) => {
    const model = states.has(machine) ? modelOf(unit, view, models) : undefined;
    return model !== undefined && namedBy(model, NEEDS).includes(job);
  });
}
