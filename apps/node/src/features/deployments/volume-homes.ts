import { Scheduler } from "@flotilla/scheduler";
import type { UnitModel } from "@flotilla/units";
import { clusterState, jobFrom } from "../../state/cluster-state.js";
import { volumesOf } from "../../state/ties.js";
import { parseUnit } from "../../state/unit-models.js";
import type { FeatureContext } from "../feature.js";
import { allModels, chooseHome, connectedGroup, usersByVolume } from "../volumes/index.js";
import { templateOf } from "./names.js";
import type { Program } from "./program.js";

/**
 * Chooses the machines of the new volumes that deployed services get. A client fills such a volume before
 * any unit names it, so only the plan knows its users. Returns machine IDs by volume.
 */
export function newVolumeHomes(
  { plan, files }: Program,
  known: Pick<FeatureContext, "view" | "models">,
): Record<string, string> {
  const { view, models } = known;
  const coming = plan.services
    .flatMap(({ instances }) => instances)
    .flatMap((name) => {
      const content = files[templateOf(name)];
      return content && /^(Volume|Mount)=/m.test(content)
        ? { name, ...parseUnit(name, content) }
        : [];
    });
  const isNew = (volume: string): boolean => !view.records.volume.has(volume);
  const added = coming.flatMap(({ name, model }) =>
    model && view.units.has(name) ? volumesOf(model).filter(isNew) : [],
  );
  if (added.length === 0) return {};
  const names = new Set(coming.map(({ name }) => name));
  const all: UnitModel[] = [
    ...allModels(known).filter(({ name }) => !names.has(name.name)),
    ...coming.flatMap(({ model }) => model ?? []),
  ];
  const state = clusterState(view, models);
  const units = [
    ...state.units.filter(({ name }) => !names.has(name)),
    ...coming.flatMap((one) => jobFrom(one.name, "launched", one, view) ?? []),
  ];
  const scheduler = Scheduler.of({ ...state, units });
  const users = usersByVolume(all);
  const homes: Record<string, string> = {};
  for (const volume of added) {
    if (Object.hasOwn(homes, volume)) continue;
    const group = connectedGroup({ units: [], volumes: [volume] }, users);
    // A service stays where it runs if its next file allows that, and so keeps its anonymous volumes.
    const current = group.units
      .flatMap((unit) => scheduler.explain(unit))
      .find(({ current, refusals }) => current && refusals.length === 0);
    const home = chooseHome(view, scheduler, group, all, current?.machine);
    if (home !== undefined) for (const one of group.volumes.filter(isNew)) homes[one] = home;
  }
  return homes;
}
