import { KvError } from "../api/errors.js";
import type { PrefixLimits } from "../api/types.js";

/** Throws KvError `invalid-options` unless each limit is an integer ≥ 0. Call before proposing. */
export function checkLimits(limits: PrefixLimits): void {
  for (const [name, limit] of Object.entries(limits)) {
    if (limit === undefined || (Number.isSafeInteger(limit) && limit >= 0)) continue;
    throw new KvError(
      "invalid-options",
      `the prefix limit ${name} must be an integer of 0 or more, not ${limit}`,
    );
  }
}
