import type { ContainerStatus } from "@flotilla/client";

export type { ContainerStatus as Status } from "@flotilla/client";
export {
  containerStatus as statusOf,
  statesOfUnit as statesOf,
} from "@flotilla/client/internal/status";

/** Returns true for a container that is up and passes its health check, if it has one. */
export function isServing(status: ContainerStatus): boolean {
  return status === "running" || status === "healthy";
}
