import type { Filter } from "./filter.js";

/**
 * Replaces=: no unit on the machine may replace this one. Whether this unit's own victims can move
 * depends on other machines, so `passes/placement.ts` checks that.
 */
export const replaces: Filter = {
  option: "Replaces",
  passes: (unit, machine, cluster) => cluster.replacersOf(unit, machine).length === 0,
  explain: (unit, machine, cluster) =>
    `replaced by ${cluster.replacersOf(unit, machine)[0]?.name ?? "another unit"}`,
};
