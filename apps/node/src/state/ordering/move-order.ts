// A drain moves a service and its dependencies one after the other. A service that arrives while its database
// is away could not start, and its clients would wait for both moves.

import type { UnitModel } from "@flotilla/units";
import { modelOf, tieOf } from "../placement/ties.js";
import { isBeingReplaced, switchesOf } from "../rollouts/replacements.js";
import { launchOf } from "../runs/launch.js";
import { withContainers } from "../units/pods.js";
import type { UnitModels } from "../units/unit-models.js";
import type { ClusterView } from "../view/cluster-view.js";
import { withTemplate } from "../view/topics.js";
import { conditionsOf } from "./start-conditions.js";

/**
 * Tells whether units that move together must keep running until a dependency or a dependant has arrived.
 * The moves of the units in `decided` are not in the view yet.
 */
export function awaitsOtherMove(
  units: readonly string[],
  view: ClusterView,
  models: UnitModels,
  decided: readonly string[] = [],
): boolean {
  const modelsOf = (names: readonly string[]): UnitModel[] =>
    names.flatMap((name) => modelOf(name, view, models) ?? []);
  const moving = [...movingUnits(view, models), ...decided];
  if (moving.length === 0) return false;

  const own = modelsOf(units);
  const ownNames = own.flatMap(withContainers).map(({ name }) => name.name);
  const others = modelsOf(moving.filter((name) => !ownNames.includes(name)));
  return own.some((unit) => others.some((other) => waitsFor(unit, other) || waitsFor(other, unit)));
}

/** Tells whether a unit is stopped, or about to be, because its data moves. */
export function isStoppedForData(unit: string, view: ClusterView, models: UnitModels): boolean {
  const model = launchOf(view, unit) === undefined ? undefined : modelOf(unit, view, models);
  const tie = model && tieOf(model, view);
  if (tie === undefined || tie.machine !== undefined) return false;
  return tiedUnits(view).includes(unit);
}

/** Lists the units that are leaving a machine or starting on the next. */
function movingUnits(view: ClusterView, models: UnitModels): string[] {
  const replaced = switchesOf(view)
    .map(({ unit }) => unit)
    .filter((unit) => isBeingReplaced(view, unit));
  // Their machines announce these a moment later.
  const withData = tiedUnits(view).filter((unit) => isStoppedForData(unit, view, models));
  const unscheduled = [...view.states.keys()].filter(
    (unit) => !view.schedule.has(unit) && isLeavingUnit(unit, view, models),
  );
  return [...replaced, ...withData, ...unscheduled];
}

/** Global units and the containers of pods never have a schedule. */
function isLeavingUnit(unit: string, view: ClusterView, models: UnitModels): boolean {
  const model = launchOf(view, unit) === undefined ? undefined : modelOf(unit, view, models);
  return model !== undefined && !model.fleet.global && model.container?.pod === undefined;
}

function tiedUnits(view: ClusterView): string[] {
  return view.constraints.flatMap((rule) => [...(rule.tiedUnits?.(view) ?? [])]);
}

function waitsFor(dependant: UnitModel, dependency: UnitModel): boolean {
  const names = withContainers(dependency).flatMap(({ name }) => withTemplate(name.name));
  return conditionsOf(dependant).some(({ unit }) => names.includes(unit));
}
