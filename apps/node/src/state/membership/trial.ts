import * as v from "valibot";
import { fields } from "../kinds/kind.js";
import type { ClusterView } from "../view/cluster-view.js";

/** The name of the one record of kind `trial`. */
export const TRIAL = "restore";

/** The record kind that marks a cluster as a trial restore. */
export const TRIAL_KINDS = {
  trial: {
    folder: "trials",
    /** `since` is in milliseconds since the epoch. */
    schema: fields({ since: v.number() }),
    writer: "manager",
    followers: "all",
  },
} as const;

/**
 * Tells whether this cluster is a copy of one that may still run. It must not act in that one's name:
 * it claims no floating address, sends no alert, calls no provider and fires no timer.
 */
export function isTrial({ records }: Pick<ClusterView, "records">): boolean {
  return records.trial.has(TRIAL);
}
