import * as v from "valibot";
import { rolloutFollowers } from "../view/topics.js";
import { fields, openCode } from "./kind.js";
import type { RunCause } from "./runs.js";

const PhaseSchema = v.picklist(["running", "paused", "done", "failed", "reverting", "reverted"]);

/** The failure that stopped a rollout or a rolling restart. */
export const FailureSchema = fields({
  cause: v.string(),
  unit: v.exactOptional(v.string()),
  container: v.exactOptional(v.string()),
  machine: v.exactOptional(v.string()),
  newerData: v.exactOptional(v.string()),
  keepsProtection: v.exactOptional(v.boolean()),
  untouched: v.exactOptional(v.boolean()),
});

const schemas = {
  rollout: fields({
    /** SHA-1 of the unit file that is being rolled out. */
    hash: v.string(),
    /** The units, in update order. */
    units: v.array(v.string()),
    /** The hash that each unit, and their template, had before. */
    before: v.record(v.string(), v.string()),
    /** Unit files by hash. */
    contents: v.record(v.string(), v.string()),
    strategy: fields({
      atOnce: v.number(),
      healthyMs: v.number(),
      deadlineMs: v.number(),
      canaries: v.number(),
      revert: v.boolean(),
      /** Reverts even if the earlier image then starts on data that the new one could write to. */
      forceRevert: v.exactOptional(v.boolean()),
      /** Starts an extra instance before it stops one that serves. */
      surge: v.exactOptional(v.boolean()),
      /** A unit that has yet to become healthy may be unhealthy until the deadline. */
      patient: v.exactOptional(v.boolean()),
    }),
    /** The cause of the jobs' runs with the new file, unless that is `deploy`. */
    cause: v.exactOptional(openCode<RunCause>()),
    /** The file with which it needs an extra instance: see `surgeOf`. */
    extraHash: v.exactOptional(v.string()),
    /** The extra instance that a leader of 0.7.0 has started for it. Only surge.ts reads this. */
    surge: v.exactOptional(fields({ unit: v.string(), run: v.string() })),
    /** The failure that stopped the rollout. `reason` describes it for people. */
    failure: v.exactOptional(FailureSchema),
    /** Set for a global unit, which is updated machine by machine: see `fileOn`. */
    given: v.exactOptional(
      fields({
        /** The revision of the unit's record that these files override. */
        over: v.number(),
        /** Hashes by machine. */
        files: v.record(v.string(), v.string()),
      }),
    ),
    phase: PhaseSchema,
    reason: v.string(),
    /** The hash of the previous different version, which a requested rollback restores. */
    previous: v.exactOptional(v.string()),
    /** Hashes in `before` that a failed rollout left behind. A requested rollback skips them. */
    abandoned: v.exactOptional(v.array(v.string())),
    /** Units that were out of service before they got the file, or had it already. They may fail. */
    excused: v.exactOptional(v.array(v.string())),
    /** Units that the current rollback took out of service. It stops if one does not recover. */
    restored: v.exactOptional(v.array(v.string())),
    /** This version's number in the history. */
    revision: v.exactOptional(v.number()),
    /** Earlier versions, oldest first. They do not keep their images or secrets from deletion. */
    history: v.exactOptional(
      v.array(
        fields({ revision: v.number(), hash: v.string(), content: v.string(), phase: PhaseSchema }),
      ),
    ),
  }),
};

/** Record kinds for updates of running units. */
export const ROLLOUT_KINDS = {
  rollout: {
    folder: "rollouts",
    schema: schemas.rollout,
    writer: "manager",
    followers: rolloutFollowers,
  },
} as const;
