// The one place that chooses between the cluster's planner and the code for managers of earlier releases.

import type {
  Client,
  DeploymentPlan,
  DownRequest,
  KillRequest,
  LifecycleRequest,
  MachineInfo,
  ReachedContainer,
  RemoveRequest,
} from "@flotilla/client";
import type { Context } from "../../../context.js";
import type { Container } from "../containers.js";
import type { Invocation } from "../invocation.js";
import type { Unconfirmed } from "../unreachable.js";
import { deploymentsOn, managersHave } from "./submit.js";

/** The stopped containers that nothing needs. */
export interface Removal {
  readonly containers: readonly { readonly name: string; readonly unit: string }[];
  readonly reaches: readonly ReachedContainer[];
  /** Removes exactly these, or fails if the project has changed since. */
  readonly run: () => Promise<void>;
}

/** The effects of a `down`. */
export interface PlannedDown
  extends Required<
    Pick<
      DeploymentPlan,
      "volumes" | "keptVolumes" | "dropsCheckpoints" | "images" | "warnings" | "reaches"
    >
  > {
  readonly services: readonly string[];
  readonly oneOffs: readonly string[];
  /** Resolves to the volumes that were deleted. */
  readonly run: () => Promise<readonly string[]>;
}

/**
 * The commands for a project's existing containers. Each prints its progress and warnings. A result of
 * {@link Unconfirmed} lists the containers that it has missed, because their machines are down.
 */
export interface Managers {
  start(invocation: Invocation, project: string, request: LifecycleRequest): Promise<void>;
  stop(context: Context, project: string, request: LifecycleRequest): Promise<Unconfirmed[]>;
  restart(
    invocation: Invocation,
    project: string,
    request: LifecycleRequest,
  ): Promise<Unconfirmed[]>;
  kill(context: Context, project: string, request: KillRequest): Promise<Unconfirmed[]>;
  /** Starts or restarts single containers of a project, as Docker's commands do. */
  launch(
    context: Context,
    project: string,
    request: Pick<LifecycleRequest, "stopTimeoutMs"> & { readonly action: "start" | "restart" },
    containers: readonly Container[],
  ): Promise<void>;
  planRemoval(context: Context, project: string, request: RemoveRequest): Promise<Removal>;
  planDown(
    context: Context,
    project: string,
    request: DownRequest,
    isDryRun: boolean,
  ): Promise<PlannedDown>;
}

/** Returns the commands that a cluster's managers can carry out. */
export async function managersOf(api: Client, project: string): Promise<Managers> {
  const [deployments, machines] = await Promise.all([deploymentsOn(api, project), api.machines()]);
  const isCurrent = deployments !== undefined && knowSelection(machines);
  return isCurrent ? (await import("./planned.js")).PLANNED : (await olderManagers()).MANAGERS;
}

/** Tells whether all managers among these machines have the capability `selection`. */
export function knowSelection(machines: readonly MachineInfo[]): boolean {
  const hasAny = machines.some(({ capabilities }) => capabilities?.includes("selection"));
  return hasAny && managersHave(machines, "selection");
}

/** Loads the code that decides in the client what the managers of earlier releases cannot. */
export function olderManagers(): Promise<typeof import("../older-managers/index.js")> {
  return import("../older-managers/index.js");
}
