import type { Filter } from "./filter.js";

/**
 * A leaving machine keeps no units. A cordoned or draining machine keeps its units and accepts no
 * others. Global units ignore a cordon, because they cannot move to another machine.
 */
export const availability: Filter = {
  option: "Availability",
  passes: (unit, { id, availability: now }) =>
    now === "active" || (now !== "leaving" && (unit.global || unit.assigned === id)),
  explain: (_unit, { availability: now }) => now,
};
