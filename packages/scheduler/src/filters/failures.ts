import type { Filter } from "./filter.js";

/** Excludes the machines that the unit's `failedOn` lists. */
export const failures: Filter = {
  option: "Failures",
  passes: ({ failedOn }, { id }) => !failedOn.includes(id),
  explain: () => "failed too often",
};
