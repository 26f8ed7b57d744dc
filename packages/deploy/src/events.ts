import type {
  DeploymentInfo,
  DeploymentPlan,
  ImageCheck,
  ImageProgress,
  Warning,
} from "@flotilla/client";
import type { SourceLocation } from "@flotilla/compose";
import type { Notice } from "@flotilla/compose/convert";
import type { DeployResult } from "./up/deploy-result.js";
import type { PlanDetails, ProjectPlan } from "./up/project-plan.js";

/** The subjects of warnings. Later releases may add to them. */
export type DeployWarningCode =
  /** A Compose file has a doubtful value, such as a variable that is not set. */
  | "compose-file"
  /** A unit file has a doubtful line. The message is its whole text, with its place and any hint. */
  | "unit-file"
  /** A folder may not be what the user takes it for. */
  | "folder"
  /** The cluster warns of a plan or a deployment. The message is its whole text, with any hint. */
  | "cluster"
  /** A local path or a volume may not have the data that the user expects. */
  | "data"
  /** The project that defines an external network is down. */
  | "unknown-network"
  /** Deployed services are no longer in the files, and are kept. */
  | "orphans"
  /** A resource is shared with another project. */
  | "shared-resource"
  /** The revision does not keep all of the project's files. */
  | "source-incomplete"
  /** A route is not served yet, or has a certificate that browsers do not trust. */
  | "ingress"
  /** A service that reads Docker's socket will not see Flotilla's containers. */
  | "docker-socket"
  /** A pull has failed, and the image is built or kept instead. */
  | "pull-failed"
  /** A login or a proxy cannot be read from the user's Docker configuration. */
  | "docker-config";

/** A problem that does not stop the deployment. */
export interface DeployWarning {
  readonly code: DeployWarningCode;
  /** A text for people, which may change. It can contain control characters from files and images. */
  readonly message: Warning;
  /** The position of the cause, if it is in a file. */
  readonly location?: SourceLocation;
  /** What the user can do about it. */
  readonly hint?: string;
}

/** A build, a pull, or the copy of a local path to its volume. All of its events have the same object. */
export type Transfer =
  | { readonly kind: "build" | "pull"; readonly reference: string }
  | {
      readonly kind: "copy";
      /** The path as the Compose file has it, such as `./data`. */
      readonly path: string;
      readonly volume: string;
      /** If false, the path is empty or missing. */
      readonly hasContent: boolean;
    };

/** A step of a deployment. Later releases may add types, so ignore those that you do not know. */
export type DeployEvent =
  | ({ readonly type: "warning" } & DeployWarning)
  /** A fact about the files that the user may want to know. */
  | { readonly type: "note"; readonly message: string; readonly hint?: string }
  /** The keys of the files that are ignored, or that work differently than under Docker. */
  | { readonly type: "notices"; readonly notices: readonly Notice[] }
  /** Another deployment of the project is `active`, and `ahead` more wait before this one. */
  | {
      readonly type: "queued";
      readonly project: string;
      readonly active: Pick<DeploymentInfo, "id" | "action" | "author" | "at">;
      readonly ahead: number;
    }
  /** The plan has passed all checks. It is made again if another deployment then comes first. */
  | { readonly type: "planned"; readonly plan: ProjectPlan; readonly details: PlanDetails }
  /** The plan of Compose files as the cluster has accepted it. A built or pulled image can change it. */
  | { readonly type: "replanned"; readonly plan: ProjectPlan }
  /** The registries have been asked for newer images. */
  | { readonly type: "images-checked"; readonly images: readonly ImageCheck[] }
  /** Transfers can overlap. */
  | { readonly type: "transfer-started"; readonly transfer: Transfer }
  /** This many bytes of a build's context or of a path are sent. */
  | {
      readonly type: "transfer-sent";
      readonly transfer: Transfer;
      readonly bytes: number;
      readonly isComplete: boolean;
    }
  /** A step, a layer or the output of a build or a pull. */
  | {
      readonly type: "transfer-progress";
      readonly transfer: Transfer;
      readonly progress: ImageProgress;
    }
  /** The transfer has succeeded or failed. */
  | { readonly type: "transfer-ended"; readonly transfer: Transfer }
  /** The cluster has the deployment, and continues it without the caller. */
  | {
      readonly type: "submitted";
      readonly deployment: DeploymentInfo;
      readonly plan: DeploymentPlan;
    }
  /** The Compose files are deployed. The call still rejects if no machine can serve their routes. */
  | { readonly type: "deployed"; readonly result: DeployResult }
  /** The state of the deployment has changed. The last one has its outcome. The rollback of an atomic one follows, with another ID. */
  | { readonly type: "progress"; readonly deployment: DeploymentInfo };
