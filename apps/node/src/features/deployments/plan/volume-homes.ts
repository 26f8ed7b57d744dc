import { Scheduler } from "@flotilla/scheduler";
import type { UnitModel } from "@flotilla/units";
import { renderDefinition, type UnitDefinition } from "@flotilla/units/internal";
import { clusterState, jobFrom } from "../../../state/placement/cluster-state.js";
import { volumesOf } from "../../../state/placement/ties.js";
import { factsOf } from "../../../state/units/definitions.js";
import type { ParsedUnit } from "../../../state/units/unit-models.js";
import type { FeatureContext } from "../../feature.js";
import { allModels, chooseHome, connectedGroup, usersByVolume } from "../../volumes/index.js";
import { fileFor, templateOf } from "./names.js";
import type { Program } from "./program.js";
import type { DefinedService } from "./request.js";
import { checkDefinition } from "./wanted.js";

type Known = Pick<FeatureContext, "view" | "models">;

/** A unit, and the file that it is going to have. */
interface Coming {
  readonly name: string;
  readonly definition: UnitDefinition;
}

/**
 * Chooses the machines of the new volumes that deployed services get. A client fills such a volume before
 * any unit names it, so only the plan knows its users. Returns machine IDs by volume.
 */
export function newVolumeHomes(
  { plan, files, tasks }: Program,
  known: Known,
): Record<string, string> {
  const units = plan.services
    .flatMap(({ instances }) => instances)
    .flatMap((name) => {
      const definition = fileFor(files, name);
      return definition ? { name, definition } : [];
    });
  const homes = chooseHomes(units, (name) => known.view.units.has(name), known);

  // A service that joins or leaves a pod stays on its machine.
  const kept = tasks.flatMap(({ steps }) =>
    steps.flatMap((step) => (step.type === "put" ? Object.entries(step.machines ?? {}) : [])),
  );
  for (const [unit, machine] of kept) {
    const definition = fileFor(files, unit);
    const model = definition && factsOf(definition, unit).model;
    for (const volume of model ? volumesOf(model) : []) {
      if (!known.view.records.volume.has(volume)) homes[volume] ??= machine;
    }
  }
  return homes;
}

/**
 * Chooses the machines of the new volumes of any services, so that they can later run with what a one-off
 * container has written. Throws NodeError `bad-unit` if a file is not the project's.
 */
export function homesOfServices(
  project: string,
  services: readonly Pick<DefinedService, "unit" | "definition" | "instances">[],
  known: Known,
): Record<string, string> {
  const units = services.flatMap(({ unit, definition, instances }) => {
    checkDefinition(definition, { project });
    const own = instances.filter((name) => templateOf(name) === unit);
    // A service without replicas has its constraints too.
    return (own.length > 0 ? own : [unit.replace("@.", "@1.")]).map((name) => ({
      name,
      definition,
    }));
  });
  return chooseHomes(units, () => true, known);
}

/** Places the new volumes of the units that `needsHome` selects. All units count as their users. */
function chooseHomes(
  given: readonly Coming[],
  needsHome: (unit: string) => boolean,
  known: Known,
): Record<string, string> {
  const { view } = known;
  const coming = given
    .filter(({ definition }) => mayMount(definition))
    .map(({ name, definition }) => ({ name, ...factsOf(definition, name) }));
  const isNew = (volume: string): boolean => !view.records.volume.has(volume);
  const added = coming.flatMap(({ name, model }) =>
    model && needsHome(name) ? volumesOf(model).filter(isNew) : [],
  );
  if (added.length === 0) return {};

  // Volumes that share a unit must be on one machine, so each such group is placed at once.
  const { all, scheduler } = withComing(coming, known);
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
    if (home === undefined) continue;
    for (const member of group.volumes.filter(isNew)) homes[member] = home;
  }
  return homes;
}

/** Returns false for a unit without mounts, without the cost of loading each of its instances. */
function mayMount(definition: UnitDefinition): boolean {
  const { model } = factsOf(definition);
  return model === undefined || model.pod !== undefined || !!model.container?.volumes.length;
}

/** Returns the machine for the data of a sticky unit that is not submitted, as if it were. */
export function homeOfUnit({ name, definition }: Coming, known: Known): string | undefined {
  const parsed = factsOf(definition, name);
  const { all, scheduler } = withComing([{ name, ...parsed }], known);
  const own = { units: [name], volumes: parsed.model ? volumesOf(parsed.model) : [] };
  return chooseHome(
    known.view,
    scheduler,
    own,
    all,
    undefined,
    new Map([[name, renderDefinition(definition)]]),
  );
}

/** Returns the cluster's units and its scheduler, once these units are launched. */
function withComing(
  coming: readonly ({ readonly name: string } & ParsedUnit)[],
  known: Known,
): { readonly all: UnitModel[]; readonly scheduler: Scheduler } {
  const { view, models } = known;
  const names = new Set(coming.map(({ name }) => name));
  const all: UnitModel[] = [
    ...allModels(known).filter(({ name }) => !names.has(name.name)),
    ...coming.flatMap(({ model }) => model ?? []),
  ];

  const state = clusterState(view, models);
  const units = [
    ...state.units.filter(({ name }) => !names.has(name)),
    ...coming.flatMap((unit) => jobFrom(unit.name, "launched", unit, view) ?? []),
  ];
  return { all, scheduler: Scheduler.of({ ...state, units }) };
}
