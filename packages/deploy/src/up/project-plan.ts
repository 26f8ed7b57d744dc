import { isDeepStrictEqual } from "node:util";
import type {
  Consequence,
  CopyPlan,
  DeploymentPlan,
  PlannedContainer,
  ProtectionChange,
  ServicePlan,
} from "@flotilla/client";
import type { PlannedBind } from "../data/planned-bind.js";
import type { ImageAction } from "../images/plan-images.js";

/** The part of a plan that concerns checkpoints. */
export type CheckpointChanges = Pick<DeploymentPlan, "checkpoint" | "dropsCheckpoints">;

/** Everything that a deployment will do. It has no values of secrets or variables, so it can be printed. */
export interface ProjectPlan extends CheckpointChanges {
  readonly project: string;
  readonly images: readonly ImageAction[];
  /** The secrets, config files and uploads that the cluster lacks. */
  readonly uploads: readonly string[];
  /** The treatment of each local path. */
  readonly binds: readonly PlannedBind[];
  readonly services: readonly ServicePlan[];
  /** The effect of `services` and `orphans` on each container, with the images that the cluster has. */
  readonly containers: readonly PlannedContainer[];
  /** The deployed services that the files no longer define. */
  readonly orphans: readonly { readonly service: string; readonly remove: boolean }[];
  /** Absent if there are none. The deployment is refused unless the caller accepts each. */
  readonly consequences?: readonly Consequence[];
  readonly copy?: CopyPlan;
  readonly protection?: readonly ProtectionChange[];
}

/** A submitted plan has no estimate and no offers. Those of the earlier plan apply if the data is the same. */
export function withEstimate<Plan extends CheckpointChanges>(
  submitted: Plan,
  earlier: CheckpointChanges,
): Plan {
  const { checkpoint } = submitted;
  const { data, pauseMs, offers } = earlier.checkpoint ?? {};
  if (checkpoint === undefined || !isDeepStrictEqual(checkpoint.data, data)) return submitted;
  const measured = { ...(pauseMs !== undefined && { pauseMs }), ...(offers && { offers }) };
  return { ...submitted, checkpoint: { ...checkpoint, ...measured } };
}
