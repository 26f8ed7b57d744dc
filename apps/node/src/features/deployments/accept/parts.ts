import type { Coordinator } from "../../data/index.js";
import type { FeatureContext } from "../../feature.js";
import type { Images } from "../../images/index.js";
import type { Projects } from "../../projects/index.js";
import type { PathOptions } from "../paths/missing-paths.js";
import type { ProjectReader } from "../plan/project-reader.js";
import type { RouteGuard } from "../protection/route-guard.js";
import type { DeploymentLog } from "../queue/deployment-log.js";
import type { UpdateOptions } from "../update/deployed.js";
import type { AdmissionOptions } from "./admission.js";

/** The parts of the daemon that accepting a deployment uses. */
export interface DeployerOptions
  extends AdmissionOptions,
    PathOptions,
    UpdateOptions,
    Pick<FeatureContext, "store" | "keys" | "models">,
    Pick<Projects, "writer" | "revisions" | "sources">,
    Pick<Images, "digestOf"> {
  readonly deployments: DeploymentLog;
  readonly reader: ProjectReader;
  readonly coordinator: Pick<Coordinator, "check" | "estimatePause">;
}

/** The parts that a handler gets. Each step picks those that it needs. */
export interface Parts extends DeployerOptions {
  readonly guard: RouteGuard;
}
