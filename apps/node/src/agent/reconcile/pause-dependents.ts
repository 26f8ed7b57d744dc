import type { DependentsOptions } from "../../state/ordering/dependencies.js";
import { isBatch, launchOf, triggeredBy } from "../../state/runs/launch.js";
import type { ParsedUnit } from "../../state/units/unit-models.js";
import type { TargetSources } from "./unit-targets.js";
import type { UnitTarget, UnitWorker } from "./unit-worker.js";

/**
 * Stops the dependents of units that are being removed or replaced, if the dependents should keep
 * running. Otherwise they would stop with their dependency and stay down. Returns the units that
 * must wait until the dependency is unloaded.
 */
export function pauseDependents(
  { view, models }: Pick<TargetSources, "view" | "models">,
  workers: ReadonlyMap<string, UnitWorker>,
  targets: ReadonlyMap<string, UnitTarget>,
  dependentsOf: (options: Pick<DependentsOptions, "isFirst" | "staysHere">) => ReadonlySet<string>,
): ReadonlySet<string> {
  const going = new Set<string>();
  for (const [name, { loaded }] of workers) {
    const goes = loaded !== undefined && loaded.hash !== targets.get(name)?.hash;
    // A unit that runs on demand has no launch, but its replacement stops its dependents too.
    const returns = targets.has(name) || launchOf(view, name) !== undefined;
    if (goes && returns) going.add(name);
  }
  if (going.size === 0) return going;
  // A socket cannot be reopened while its service holds it.
  const holders = new Set(
    [...going].flatMap((name) => {
      const target = name.endsWith(".socket") ? targets.get(name) : undefined;
      const model = target && models.get(name, target).model;
      return (model && triggeredBy(model)) ?? [];
    }),
  );
  const all = dependentsOf({
    isFirst: ({ name }) => going.has(name.name) || holders.has(name.name),
    staysHere: (name) => targets.has(name),
  });
  const paused = new Set([...all].filter((name) => !going.has(name) && targets.has(name)));
  for (const name of paused) {
    const target = targets.get(name);
    const worker = workers.get(name);
    if (target === undefined || worker === undefined) continue;
    worker.pause(hasFollowedStop(models.get(name, target), worker, going));
  }
  return paused;
}

/** Tells whether a unit that is down has only stopped with a dependency, and must return with it. */
function hasFollowedStop(
  { model, folder }: ParsedUnit,
  { wasStopped }: UnitWorker,
  going: ReadonlySet<string>,
): boolean {
  if (model === undefined || isBatch(model)) return false;
  if (model.unit.bindsTo.some((other) => going.has(other))) return true;

  // Outside a folder, a unit also stays launched if a command stops the unit of its PartOf=.
  const isJob = model.service?.type === "oneshot" && !model.service.remainAfterExit;
  return folder !== undefined && wasStopped && !isJob;
}
