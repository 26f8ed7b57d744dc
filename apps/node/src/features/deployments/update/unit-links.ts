/** Follows systemd's dependencies between the units of a folder. */
import { NEEDS, namedBy, STOPS_WITH, type UnitModel } from "@flotilla/units";
import { servedBy, triggeredBy } from "../../../state/runs/launch.js";
import { factsOf } from "../../../state/units/definitions.js";
import { withContainers } from "../../../state/units/pods.js";
import type { UnitGroup } from "../../projects/index.js";

/** Lists the units that start whenever this one does. */
export function pulledBy(model: UnitModel): string[] {
  return [namedBy(model, NEEDS), model.unit.wants, model.unit.upholds].flat();
}

/** Lists the units that may start because of this one, and the template that gives it siblings. */
export function startableBy(model: UnitModel): string[] {
  const { name, unit, timer } = model;
  const single = [timer?.unit, triggeredBy(model), servedBy(model), name.template];
  return [
    ...pulledBy(model),
    ...unit.onFailure,
    ...unit.onSuccess,
    ...single.flatMap((one) => one ?? []),
  ];
}

/** Tells whether a stop of `other` also stops a group. A timer has no machine, so none reaches it. */
export function stopsWith(group: UnitGroup, other: UnitGroup): boolean {
  const names = modelsOf(other).map(({ name }) => name.name);
  return modelsOf(group)
    .filter(({ timer }) => timer === undefined)
    .some((model) => namedBy(model, STOPS_WITH).some((name) => names.includes(name)));
}

/** Returns the model of a folder's unit, and those of its containers if it is a pod. Other groups have none. */
export function modelsOf({ definition }: UnitGroup): readonly UnitModel[] {
  const { model, folder } = factsOf(definition);
  return model === undefined || folder === undefined ? [] : withContainers(model);
}
