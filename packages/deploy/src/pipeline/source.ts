// The contract between the pipeline and the things that it deploys.
import type {
  Consequence,
  DeploymentRequest,
  PostPreparation,
  SubmittedDeployment,
} from "@flotilla/client";
import type { UpContext } from "../context.js";
import type { Release } from "./release.js";

/**
 * Something that can be deployed. It does all of its work in these methods, so that the pipeline sees
 * every failure.
 */
export interface Source<Proposed extends Proposal = Proposal> {
  /**
   * A `release` changes a project's definition. It is planned against an idle project, and its failure is
   * recorded even if nothing was submitted. The cluster itself plans and records an `operation`.
   */
  readonly kind: "release" | "operation";
  /** Returns the project's name. It rejects only if there is none: other faults are for `plan` to throw. */
  project(): string | Promise<string>;
  /** Returns false if an early failure of this release is nothing for a rollback to undo. */
  recordsFailure?(): boolean;
  /** Returns the project that this one is meant to be a copy of, as far as that is known. */
  copyOf?(): string | undefined;
  /** Makes the request, and changes nothing. It is called again after each wait in the project's queue. */
  plan(context: PlanContext): Promise<Proposed>;
}

/** The context of {@link Source.plan}. */
export interface PlanContext extends UpContext {
  readonly project: string;
  readonly isDryRun: boolean;
  /** Rejects if another deployment comes first. Await it before reporting a plan that would be outdated. */
  requireTurn(): Promise<void>;
}

/** A planned request. */
export interface Proposal {
  readonly request: DeploymentRequest;
  /** The digest of a plan. The cluster refuses the request if its plan has changed. */
  readonly expected?: string | undefined;
  /** The caller must accept these before anything is sent. */
  readonly consequences?: readonly Consequence[] | undefined;
  /** Present if the request comes from files. Their commit is read only if it is submitted. */
  readonly release?: Release;
  /** There is nothing to submit. */
  readonly isUpToDate?: boolean;
  /** Absent if the cluster has all that the request needs. */
  readonly upload?: Upload | undefined;
  /** Runs once the consequences are accepted, even if the project is up to date. */
  onAccepted?(): Promise<void>;
  /** Reports how the cluster's final plan differs from the proposed one. */
  onSubmitted?(submitted: SubmittedDeployment): void | Promise<void>;
}

/** The things that only the client has. They are sent while the project is reserved. */
export interface Upload {
  readonly reservation?: Pick<PostPreparation, "copy" | "folder">;
  /** Sends images and files. The context's signal also aborts if the reservation is lost. */
  send(context: UpContext & { readonly signal: AbortSignal }, deploymentId: string): Promise<void>;
  /** Sends what depends on the submitted plan. The deployment does not start until then. */
  readonly fill?: ((submitted: SubmittedDeployment) => Promise<void>) | undefined;
}
