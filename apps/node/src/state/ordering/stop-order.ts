import type { UnitModel } from "@flotilla/units";

/**
 * Returns those of the running units that stop next: first the workers, then the units that get requests,
 * and then their dependencies. A worker may need minutes for its job, during which the others still serve.
 */
export function nextToStop(running: readonly UnitModel[]): UnitModel[] {
  const workers = workersAmong(running);
  if (workers.length > 0) return workers;
  const unneeded = withoutDependencies(running);
  return unneeded.length > 0 ? unneeded : [...running];
}

/** Returns the containers that get no requests from outside, and that none of the other units depends on. */
export function workersAmong(units: readonly UnitModel[]): UnitModel[] {
  return withoutDependencies(units).filter(
    ({ container, flotilla }) =>
      container !== undefined &&
      container.pod === undefined &&
      container.publishedPorts.length === 0 &&
      flotilla.ingress === undefined,
  );
}

function withoutDependencies(units: readonly UnitModel[]): UnitModel[] {
  const needed = new Set(
    units.flatMap(({ flotilla }) => flotilla.waitFor ?? []).map(({ unit }) => unit),
  );
  return units.filter(
    ({ name: { name } }) => !needed.has(name) && !needed.has(name.replace(/@.+\./, "@.")),
  );
}
