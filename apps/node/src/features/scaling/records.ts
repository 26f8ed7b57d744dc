import * as v from "valibot";
import { fields } from "../../state/kinds/kind.js";

const schemas = {
  autoscaler: fields({
    /** Set through the API. It overrides the policy in the unit file. */
    policy: v.exactOptional(
      fields({
        min: v.number(),
        max: v.number(),
        cpu: v.exactOptional(v.number()),
        memory: v.exactOptional(v.number()),
        intervalMs: v.number(),
        upWindowMs: v.number(),
        downWindowMs: v.number(),
      }),
    ),
    /** The names of the consequences that were accepted with `policy`. */
    accepted: v.exactOptional(v.array(v.string())),
    /** Newest first. Each write adds one, which is also its event. */
    decisions: v.array(
      fields({
        kind: v.string(),
        at: v.number(),
        from: v.number(),
        to: v.number(),
        reason: v.string(),
      }),
    ),
  }),
};

/** Record kinds for service autoscaling. Samples are never stored. */
export const AUTOSCALING_KINDS = {
  /** By template. */
  autoscaler: {
    folder: "autoscalers",
    schema: schemas.autoscaler,
    writer: "manager",
    followers: "managers",
    belongsToTemplate: true,
  },
} as const;

declare module "../../state/records.js" {
  interface Kinds extends KindsOf<typeof AUTOSCALING_KINDS> {}
}
