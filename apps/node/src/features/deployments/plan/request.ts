import type {
  DeploymentRequest,
  ImageUpdate,
  PutDeployment,
  RollbackRequest,
  ScaleRequest,
  UpdateRequest,
  UpRequest,
  WantedService,
  Warning,
} from "@flotilla/client";
import type { UnitDefinition } from "@flotilla/units/internal";
import { isFinished } from "../../../state/runs/run.js";
import type { TagDigests } from "../../images/index.js";
import { isJob } from "./is-job.js";
import type { ProjectUnit } from "./project-reader.js";
import { groupWithPod, type ProjectState, withStopped } from "./project-state.js";
import type { RestoredService } from "./wanted.js";

/** An update, by a client or by the cluster. The API does not accept its additional fields. */
export interface Update extends UpdateRequest, Pick<UnattendedUp, "isUnattended" | "stopFirst"> {}

/** A service of a request, with definitions in place of its files. */
export interface DefinedService extends Omit<WantedService, "content" | "timer"> {
  readonly definition: UnitDefinition;
  readonly timer?: { readonly unit: string; readonly definition: UnitDefinition };
}

/** An `up`, which may stand for another command. The API does not accept its additional fields. */
export interface UnattendedUp extends Omit<UpRequest, "services"> {
  readonly services: readonly RestoredService[];
  /** Its services are derived from the deployed ones, so it changes neither the project's settings nor its source. */
  readonly isDerived?: boolean;
  /** Its services only lose units, so none waits for the health of another. */
  readonly onlyRemoves?: boolean;
  /** Although it is derived, a user has written one of its files. */
  readonly isEdit?: boolean;
  /** Whether it waits until the machines have stopped the units that it destroys. Default: true. */
  readonly awaitsRemovals?: boolean;
  /** Present if it stands for an update. */
  readonly update?: {
    readonly images: readonly ImageUpdate[];
    readonly warnings: readonly Warning[];
  };
  /** It is an automatic update. */
  readonly isUnattended?: boolean;
  /** The digests to deploy. They become the project's own. */
  readonly images?: TagDigests;
  /** The problems that were met before it was planned. */
  readonly warnings?: readonly Warning[];
  /** The digests that its other images keep, even if the project has built or pulled newer ones. */
  readonly keptImages?: TagDigests;
  /**
   * The templates and global units that stop before the checkpoint, and start again only with their
   * new files. Restoring the checkpoint then discards no write of their old containers.
   */
  readonly stopFirst?: readonly string[];
  /** The stopped containers that get their service's new file, but do not start. */
  readonly stopped?: readonly string[];
}

/** A rollback of the cluster's own. */
export interface UnattendedRollback extends RollbackRequest {
  /** It deploys only the services of the automatic update that has just failed. */
  readonly isUnattended?: boolean;
  /** It deploys only the services of the atomic `up` that has just failed. */
  readonly undoesAtomicUp?: boolean;
  /** The services of that deployment which keep their new images. Not for a rollback with data. */
  readonly keeps?: readonly string[];
}

/** A request that a handler plans. */
export type Request =
  | Exclude<DeploymentRequest, UpRequest | UpdateRequest | ScaleRequest | RollbackRequest>
  | UnattendedUp
  | UnattendedRollback;

/** Submits a request of a client or of the cluster. */
export interface Submission extends Omit<PutDeployment, "request"> {
  readonly request: Request | UpRequest | Update | ScaleRequest;
}

/** Returns the containers and pods that a request stops before its checkpoint. */
export function stoppedFirst(request: Request, { units }: ProjectState): ProjectUnit[] {
  const { stopFirst = [] } = request.action === "up" ? request : {};
  return units.filter(
    (unit) =>
      stopFirst.includes(groupWithPod(unit, units)) &&
      (unit.role === "container" || unit.role === "pod") &&
      unit.desired === "launched" &&
      !(unit.model && isJob({ model: unit.model })),
  );
}

/** Returns a project as it is once the request has stopped those units. */
export function afterStopping(request: Request, state: ProjectState): ProjectState {
  return withStopped(state, stoppedFirst(request, state));
}

/**
 * Returns a project as it is once an update has marked its finished replicas as stopped. Neither their
 * new file nor a rollback then runs them again.
 */
export function withFinishedStopped(
  { stopped = [] }: UnattendedUp,
  state: ProjectState,
): ProjectState {
  const units = state.units.map((unit): ProjectUnit => {
    const hasFinished = unit.containers.every(({ run }) => isFinished(run));
    return stopped.includes(unit.name) && hasFinished ? { ...unit, desired: "loaded" } : unit;
  });
  return { ...state, units };
}
