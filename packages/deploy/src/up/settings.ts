import type { CopyRequest, UpRequest } from "@flotilla/client";
import type { ImageOptions } from "../images/plan-images.js";

/** All that a caller can decide about an `up`, besides its files and services. */
export interface UpSettings extends ImageOptions {
  readonly dryRun?: boolean;
  /** Overrides the file's `x-flotilla.checkpoints` for this deployment. */
  readonly checkpoint?: boolean;
  /** The volumes and paths that this checkpoint leaves out. */
  readonly leaveOut?: readonly string[];
  /** If false, containers need only start, unless another service waits for more. */
  readonly wait?: boolean;
  /** The dependencies of the named services are deployed too. */
  readonly deps: boolean;
  /** If false, new and changed containers are left stopped. */
  readonly start?: boolean;
  /** The services that must become healthy or complete. Others need only start. Default: all. */
  readonly awaited?: ReadonlySet<string>;
  /** The services whose exit is the result. They run even if they have before, and are not rolled back. */
  readonly watched?: readonly string[];
  /** The services that the user has named. As in Docker, a job among them runs even if it has completed. */
  readonly named?: readonly string[];
  readonly forceRecreate?: boolean;
  /** If false, containers that exist are kept even if they differ. */
  readonly recreate?: boolean;
  readonly removeOrphans?: boolean;
  /** The number of replicas, by service. */
  readonly replicas?: ReadonlyMap<string, number>;
  /** The time limits for the whole deployment, and for each stop of a container. */
  readonly limits?: Pick<UpRequest, "deadlineMs" | "stopTimeoutMs">;
  /** The project whose deployed images the services get. Nothing is built or pulled. */
  readonly imagesFrom?: string;
  /** Makes the project a copy of another. */
  readonly copy?: CopyRequest;
}

/** Returns the state that the containers must reach before the deployment is done. */
export function goalOf({
  start,
  awaited,
  wait,
}: Pick<UpSettings, "start" | "awaited" | "wait">): NonNullable<UpRequest["until"]> {
  if (start === false) return "created";
  return awaited || wait === false ? "started" : "ready";
}
