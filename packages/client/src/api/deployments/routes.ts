// The routes for deployments, and the bodies that only one of them has.

import type { Acceptance } from "../consequences.js";
import type { CopyRequest } from "../copies.js";
import type { ImageCheck, PostImageCheck } from "./images.js";
import type { OneOffUnit, PostOneOff } from "./one-off.js";
import type { DeploymentPlan } from "./plan.js";
import type { DeploymentInfo, DeploymentLine } from "./progress.js";
import type { DeploymentRequest, ServiceSelection, WantedService } from "./requests.js";

/** Asks for the machines of the volumes that services name and the cluster does not have yet. */
export interface PostHomes {
  /** These need not be deployed. Include all services that share the volumes. */
  readonly services: readonly Pick<WantedService, "unit" | "content" | "instances">[];
}

/** Asks for the machines that the placement of services allows. They need not be deployed. */
export interface PostAllowedMachines {
  readonly services: readonly Pick<WantedService, "unit" | "content">[];
}

/** Asks for the machine of a service with `Sticky=yes` that is not deployed. */
export type PostPin = Pick<WantedService, "unit" | "content">;

/** The machine that keeps the data of a service's first replica. */
export interface PinnedService {
  /** Its ID. */
  readonly machine: string;
}

/** Removes units of a project. */
export interface PostDestroy extends Acceptance {
  /** Their full names, such as `shop-web@2.service`. */
  readonly units: readonly string[];
}

/** Sends a signal to containers. */
export interface KillRequest extends ServiceSelection {
  /** Such as `SIGHUP`. With `SIGKILL`, the containers and their schedules are stopped too. */
  readonly signal: string;
}

/** The effect of a {@link KillRequest} on one container. */
export interface KilledContainer {
  /** Its name within the project, such as `web-2`. */
  readonly name: string;
  /** Docker Compose's name, such as `shop-web-2`. */
  readonly containerName?: string;
  readonly unit: string;
  /** The ID of its machine. */
  readonly machine?: string;
  /** It had a process, which got the signal. */
  readonly isSignalled: boolean;
  /** It stays stopped. A job that is being updated fails instead. */
  readonly isStopped: boolean;
}

/** Takes a place in a project's queue. */
export interface PutTurn {
  /** The time since the command began, in milliseconds. The oldest command goes first. */
  readonly ageMs: number;
}

/** A place in a project's queue. */
export interface Turn {
  /** The project is free, and accepts no other deployment before this one. */
  readonly isNext: boolean;
  /** The number of places before this one. */
  readonly ahead: number;
  /** The deployment that has the project. */
  readonly active?: Pick<DeploymentInfo, "id" | "action" | "author" | "at">;
}

/** Reserves a project. */
export interface PostPreparation {
  /** Refuse unless this is the ID of the project's newest deployment. Empty if there must be none. */
  readonly after?: string;
  /**
   * Reserve nothing, and record an `up` that has failed in the client. A rollback without a revision then
   * keeps the last release. The project must exist.
   */
  readonly failed?: boolean;
  /** Make a new project that of a folder of units. */
  readonly folder?: boolean;
  /** @deprecated It has no effect. */
  readonly services?: readonly string[];
  /**
   * Make a new project a copy at once, so that it stays one if the `up` fails before it is submitted. It has
   * no effect on a project that is a copy already. With `failed`, it only makes an unused name refuse a plain `up`.
   */
  readonly copy?: CopyRequest;
}

/** Submits a deployment. */
export interface PutDeployment extends Acceptance {
  /** Refuse unless this is the ID of the project's newest deployment. Empty if there must be none. */
  readonly after?: string;
  readonly request: DeploymentRequest;
  /** Refuse with `plan-changed` unless the plan has this digest. */
  readonly expected?: string;
  /** Stay in `preparing` until it is started. New services are submitted, so their volumes can be filled. */
  readonly hold?: boolean;
}

/** A deployment that the cluster has accepted, and the plan that it runs. */
export interface SubmittedDeployment {
  readonly deployment: DeploymentInfo;
  readonly plan: DeploymentPlan;
}

/** Routes for deployments. `:name` is the project. The client chooses `:id`, such as a UUID. */
export interface DeploymentRoutes {
  /** Lists a project's last deployments, oldest first. */
  "GET /flotilla/v1/deployments/:name": { role: "read"; gives: DeploymentInfo[] };
  /** Plans a deployment. It changes nothing. */
  "POST /flotilla/v1/deployments/:name/plan": {
    role: "deploy";
    takes: DeploymentRequest;
    gives: DeploymentPlan;
  };
  /** Asks the registries for newer images of a project's services. It changes nothing. */
  "POST /flotilla/v1/deployments/:name/images": {
    role: "deploy";
    takes: PostImageCheck;
    gives: ImageCheck[];
  };
  /** Chooses the machines of new volumes, as machine IDs by volume. It changes nothing. */
  "POST /flotilla/v1/deployments/:name/homes": {
    role: "deploy";
    takes: PostHomes;
    gives: Record<string, string>;
  };
  /**
   * Lists the IDs of the machines that each service could run on, by its unit, whatever their load and
   * wherever its data is. It changes nothing.
   */
  "POST /flotilla/v1/deployments/:name/machines": {
    role: "deploy";
    takes: PostAllowedMachines;
    gives: Record<string, string[]>;
  };
  /** Derives a one-off container from a deployed service. It changes nothing. */
  "POST /flotilla/v1/deployments/:name/one-off": {
    role: "deploy";
    takes: PostOneOff;
    gives: OneOffUnit;
  };
  /** Records the machine of a sticky service, unless it has one, without deploying it. */
  "POST /flotilla/v1/deployments/:name/pin": {
    role: "deploy";
    takes: PostPin;
    gives: PinnedService;
  };
  /**
   * Removes units in one deployment, and returns those that are gone. It leaves units that the project's
   * revision does not count, such as autoscaled replicas. Remove those singly.
   */
  "POST /flotilla/v1/deployments/:name/destroy": {
    role: "deploy";
    takes: PostDestroy;
    gives: string[];
  };
  /** Signals containers at once, even during a deployment. */
  "POST /flotilla/v1/deployments/:name/kill": {
    role: "deploy";
    takes: KillRequest;
    gives: KilledContainer[];
  };
  /** Queues the deployment `:id` for 30 s. A repetition renews that, and waits up to 5 s for its turn. */
  "PUT /flotilla/v1/deployments/:name/:id/turn": { role: "deploy"; takes: PutTurn; gives: Turn };
  /** Takes the deployment `:id` out of the queue. */
  "DELETE /flotilla/v1/deployments/:name/:id/turn": { role: "deploy"; gives: null };
  /** Reserves the project for 30 s, or renews that; 409 `deployment-in-progress` if another has it. */
  "POST /flotilla/v1/deployments/:name/:id/prepare": {
    role: "deploy";
    takes: PostPreparation;
    gives: DeploymentInfo;
  };
  /** Submits a deployment, which continues without the caller; 409 `deployment-in-progress` if another is active. */
  "PUT /flotilla/v1/deployments/:name/:id": {
    role: "deploy";
    takes: PutDeployment;
    gives: SubmittedDeployment;
  };
  /** Starts a deployment that was submitted with `hold`. */
  "POST /flotilla/v1/deployments/:name/:id/start": { role: "deploy"; gives: DeploymentInfo };
  /** Cancels a deployment. Rolling updates continue. Only a rollback that has yet to switch the data is undone. */
  "POST /flotilla/v1/deployments/:name/:id/cancel": { role: "deploy"; gives: DeploymentInfo };
  /** Returns a deployment. */
  "GET /flotilla/v1/deployments/:name/:id": { role: "read"; gives: DeploymentInfo };
  /** Streams a deployment's state at each change, until it has ended. */
  "GET /flotilla/v1/deployments/:name/:id/progress": {
    role: "read";
    gives: DeploymentLine;
    stream: "application/x-ndjson";
  };
}
