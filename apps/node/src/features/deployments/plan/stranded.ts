import type { Consequence } from "@flotilla/client";
import { consequence } from "@flotilla/client/internal";
import type { ProjectUnit } from "./project-reader.js";
import { hasStatus, type ProjectState } from "./project-state.js";
import { publicAction, type ServiceChange } from "./service-change.js";

/** A container that has had no machine since its own went down. */
export interface Stranded {
  readonly unit: string;
  readonly undone: Consequence;
}

/**
 * Returns the stranded containers of unchanged services. They must not block the change of another service.
 * A deployment that changes nothing only checks the project, so it waits for them as usual.
 */
export function findStranded(changes: readonly ServiceChange[], state: ProjectState): Stranded[] {
  const unchanged = changes.filter(({ plan }) => publicAction(plan) === "none");
  if (unchanged.length === changes.length) return [];

  const members = unchanged.flatMap(({ wanted }) => wanted.members);
  const names = new Set(members.flatMap(({ instances }) => instances));
  return state.units
    .filter((unit) => names.has(unit.name) && hasStatus(unit, "unplaced"))
    .flatMap((unit) => strandedOf(unit, state) ?? []);
}

function strandedOf({ name, shown, pod }: ProjectUnit, state: ProjectState): Stranded | undefined {
  const machine = state.lostMachineOf(pod ?? name);
  if (machine === undefined) return undefined;
  const message = `${shown} does not run, because ${machine} is down`;
  const hint = `flotilla explain ${name} shows more`;
  return { unit: name, undone: consequence("unreachable", shown, message, hint) };
}
