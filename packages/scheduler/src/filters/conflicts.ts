import type { Filter } from "./filter.js";

/** Applies the Conflicts= of this unit and of the units on the machine. */
export const conflicts: Filter = {
  option: "Conflicts",
  passes: (unit, machine, cluster) => !cluster.hasConflict(unit, machine),
  explain: (unit, machine, cluster) => {
    const [first, ...others] = cluster.conflictsOf(unit, machine);
    const more = others.length === 0 ? "" : ` and ${others.length} more`;
    return `conflicts with ${first?.name ?? "another unit"}${more}`;
  },
};
