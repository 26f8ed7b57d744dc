import type { Unit } from "../state/model.js";
import type { ShellTarget } from "./terminal.js";

/** Returns the running containers among these units that the user's credential may enter. */
export function shellTargets(units: readonly Unit[]): ShellTarget[] {
  return units
    .filter(({ unconfined }) => !unconfined)
    .flatMap(({ name, states }) =>
      states.filter(({ sub }) => sub === "running").map(({ machine }) => ({ unit: name, machine })),
    );
}
