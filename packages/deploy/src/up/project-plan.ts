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
  /** The images that an update replaces. */
  readonly updates?: NonNullable<DeploymentPlan["updates"]>;
}

/** The facts with which a display explains a plan and its progress. */
export interface PlanDetails {
  /** Rows for people on local paths, platforms and Docker's socket: verb, object, explanation. */
  readonly rows: readonly string[][];
  /** The services that run on a schedule. */
  readonly scheduled?: readonly string[];
  /** The services whose health or completion another one waits for. */
  readonly needed?: readonly string[];
  /** The deployed services that keep their containers, whatever the files say. */
  readonly omitted?: readonly string[];
  /** By service, the paths in place that have changed since its containers started. */
  readonly editedPaths?: ReadonlyMap<string, readonly string[]>;
}

/** Returns the cluster's plan for a request to which the client adds nothing. */
export function asProjectPlan(project: string, changes: DeploymentPlan): ProjectPlan {
  const { services, containers, consequences, protection, updates } = changes;
  const { checkpoint, dropsCheckpoints } = changes;
  return {
    project,
    images: [],
    uploads: [],
    binds: [],
    orphans: [],
    services,
    containers,
    ...(consequences && { consequences }),
    ...(protection && { protection }),
    ...(updates && { updates }),
    ...(checkpoint && { checkpoint }),
    ...(dropsCheckpoints && { dropsCheckpoints }),
  };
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
