import type { Report } from "../../api/job-stream.js";
import type { Data } from "../data/index.js";
import type { FeatureContext } from "../feature.js";
import type { Images } from "../images/index.js";
import type { Ingress } from "../ingress/index.js";
import type { Projects } from "../projects/index.js";
import type { Secrets } from "../secrets/index.js";
import type { Volumes } from "../volumes/index.js";

/** The features that backups use. */
export interface BackupNeeds {
  readonly data: Data;
  readonly secrets: Secrets;
  readonly volumes: Volumes;
  readonly images: Images;
  readonly ingress: Ingress;
  readonly projects: Projects;
}

/** The parts of the daemon that backups depend on. */
export interface BackupContext
  extends Omit<FeatureContext, "adapted" | "registry" | "snapshots" | "successors">,
    BackupNeeds {
  /** Aborts when the daemon ends. */
  readonly closing: AbortSignal;
}

/** The means to cancel a piece of work and to report its progress. */
export interface Job {
  readonly signal: AbortSignal;
  readonly report: Report;
}

export { errorText } from "../../job-error.js";
