import type { FeatureContext } from "../../feature.js";
import type { ImageTags } from "../../images/index.js";
import type { Projects } from "../../projects/index.js";
import type { Deployer } from "../accept/deployer.js";
import type { ProjectReader } from "../plan/project-reader.js";
import type { DeploymentLog } from "../queue/deployment-log.js";
import type { Sweep } from "../sweep/sweep.js";
import type { Effects } from "./step-run.js";

/** The parts of the daemon that the leader uses to run deployments. */
export interface DeploymentControllerOptions
  extends Pick<FeatureContext, "store" | "keys" | "view" | "models" | "planner" | "log">,
    Pick<Projects, "confinement" | "revisions" | "sources" | "ownership"> {
  readonly deployments: DeploymentLog;
  readonly deployer: Pick<Deployer, "plan" | "submit">;
  readonly reader: ProjectReader;
  readonly sweep: Sweep;
  readonly imageTags: ImageTags;
  readonly effects: Effects;
  /** A monotonic clock in milliseconds. */
  readonly now: () => number;
}
