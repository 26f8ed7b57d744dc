import type { UnitModel } from "@flotilla/units";
import type { DependentsOptions } from "../../state/ordering/dependencies.js";
import { isBatch, launchOf, triggeredBy } from "../../state/runs/launch.js";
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
    const model = target && models.get(name, target).model;
    const isBound = model?.unit.bindsTo.some((other) => going.has(other)) && !isBatch(model);
    const worker = workers.get(name);
    // It may be down already, because an earlier crash or restart of a dependency has stopped it.
    const wasStopped = worker?.wasStopped === true && model !== undefined && !isJob(model);
    worker?.pause(isBound === true || wasStopped);
  }
  return paused;
}

function isJob({ service }: UnitModel): boolean {
  return service?.type === "oneshot" && !service.remainAfterExit;
}
