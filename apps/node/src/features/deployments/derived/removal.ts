// Reads the removal of a project's units as an `up` of the deployed revision.

import type { UnattendedUp } from "../plan/request.js";
import type { RestoredService } from "../plan/wanted.js";
import {
  asItRuns,
  type DerivedOptions,
  type StoredService,
  unawaitedUp,
  unitsOf,
} from "./stored-services.js";

/**
 * Returns the `up` that removes these units from their services, and each service with its last unit.
 * Returns undefined if that changes no revision.
 */
export function removalAsUp(
  units: readonly string[],
  services: readonly StoredService[],
  { view }: Pick<DerivedOptions, "view">,
): UnattendedUp | undefined {
  const leaving = new Set(units.filter((unit) => view.units.has(unit)));
  const losesLastUnit = (stored: StoredService): boolean => {
    // A timer cannot stay without its job.
    const own = unitsOf(stored).filter((unit) => unit !== stored.unchanged.timer?.unit);
    const present = own.filter((unit) => view.units.has(unit));
    return present.length > 0 && present.every((unit) => leaving.has(unit));
  };

  const removed = services.filter(losesLastUnit);
  const reduced = services
    .filter((stored) => !removed.includes(stored))
    .flatMap((stored) => withoutUnits(stored, leaving) ?? []);
  if (removed.length === 0 && reduced.length === 0) return undefined;
  const remove = removed.map(({ group }) => group.service);
  return { ...unawaitedUp(reduced), remove, onlyRemoves: true };
}

/**
 * Returns a service without some replicas or its timer, or undefined if its revision stays the same. That is
 * so for the replicas of an autoscaled service, and for a template, whose file the replicas have too.
 */
function withoutUnits(
  stored: StoredService,
  leaving: ReadonlySet<string>,
): RestoredService | undefined {
  const { timer, ...service } = asItRuns(stored);
  const keepsTimer = timer !== undefined && !leaving.has(timer.unit);
  const instances = stored.group.isAutoscaled
    ? service.instances
    : service.instances.filter((unit) => !leaving.has(unit));

  const losesTimer = timer !== undefined && !keepsTimer;
  if (!losesTimer && instances.length === service.instances.length) return undefined;
  return { ...service, instances, ...(keepsTimer && { timer }) };
}
