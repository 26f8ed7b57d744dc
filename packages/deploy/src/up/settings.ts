import type { UpRequest } from "@flotilla/client";
import type { UpChoices } from "../options.js";

/** The caller's choices for an `up`, as its steps read them. */
export interface UpSettings extends Omit<UpChoices, "scale" | "rerunJobs"> {
  readonly deps: boolean;
  /** The services among which a job runs even if it has completed, as in Docker. */
  readonly named?: readonly string[];
  /** The number of replicas, by service. */
  readonly replicas?: ReadonlyMap<string, number>;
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
