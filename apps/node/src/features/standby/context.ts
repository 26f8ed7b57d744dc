import type { FeatureContext } from "../feature.js";
import type { Volumes } from "../volumes/index.js";
import type { StandbyGroups } from "./groups.js";

/** The parts of the daemon that standby volumes depend on. */
export interface StandbyContext
  extends Pick<
    FeatureContext,
    | "store"
    | "member"
    | "keys"
    | "view"
    | "models"
    | "planner"
    | "successors"
    | "peers"
    | "machineId"
    | "log"
  > {
  readonly volumes: Volumes;
  readonly groups: StandbyGroups;
}
