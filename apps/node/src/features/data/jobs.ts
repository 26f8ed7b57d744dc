import type { UnitModel } from "@flotilla/units";
import { modelOf } from "../../state/placement/ties.js";
import { isBatch, ONE_OFF_LABEL } from "../../state/runs/launch.js";
import type { FeatureContext } from "../feature.js";
import { resourceId } from "../projects/index.js";

/** Tells whether a unit runs to completion. Restarting it would run its work twice. */
export function isBatchOrOneOff(model: UnitModel): boolean {
  return isBatch(model) || ONE_OFF_LABEL in (model.container?.labels ?? {});
}

/**
 * Lists a project's jobs and one-off containers that run, on any machine. Each may be using the project's
 * data over the network, so no service may stop under it. A folder's job that is no container does not count:
 * it may be the one that has asked for the backup.
 */
export function runningJobs(
  { view, models }: Pick<FeatureContext, "view" | "models">,
  project: string,
): string[] {
  return [...view.states].flatMap(([name, states]) => {
    const file = view.units.get(name)?.value;
    const owner = view.records.owner.get(resourceId({ kind: "unit", name }))?.value.project;
    const hasProcess =
      (owner ?? (file && models.get(name, file).folder)) === project &&
      [...states.values()].some(({ value }) => value.sub === "start" || value.sub === "running");
    const model = hasProcess ? modelOf(name, view, models) : undefined;
    return model?.container !== undefined && isBatchOrOneOff(model) ? name : [];
  });
}
