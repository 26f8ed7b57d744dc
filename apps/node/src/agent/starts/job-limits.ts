import type { Supervisor } from "@flotilla/supervisor";
import type { UnitModel } from "@flotilla/units";
import { unitStatus } from "../host/unit-status.js";

/**
 * Resets the start limit of each job that a unit's start pulls in, directly or not. Every restart of a crashing
 * version has run those jobs again, and their limit must not keep the next version down.
 */
export function resetJobLimits(
  name: string,
  supervisor: Supervisor,
  modelOf: (name: string) => UnitModel | undefined,
): void {
  for (const other of pulledInBy(name, modelOf)) {
    if (modelOf(other)?.service?.type !== "oneshot") continue;

    // A job whose last run has failed keeps that run's result, which a reset would turn into a success.
    const { active, result } = unitStatus(supervisor, other) ?? {};
    const hasSucceeded = active === "inactive" && result === "success";
    if (hasSucceeded || result === "start-limit-hit") supervisor.resetFailed(other);
  }
}

function pulledInBy(name: string, modelOf: (name: string) => UnitModel | undefined): Set<string> {
  const found = new Set([name]);
  // The loop also visits the units that it adds.
  for (const unit of found) {
    const { requires = [], bindsTo = [], wants = [] } = modelOf(unit)?.unit ?? {};
    for (const other of [...requires, ...bindsTo, ...wants]) found.add(other);
  }
  found.delete(name);
  return found;
}
