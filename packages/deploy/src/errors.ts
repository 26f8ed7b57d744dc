import type { Consequence, DeploymentInfo } from "@flotilla/client";

/** The kinds of failure that `@flotilla/deploy` reports. Later releases may add to them. */
export type DeployErrorCode =
  /** An option is not valid. */
  | "invalid-argument"
  /** A unit file or a folder of them cannot be loaded. `details` has each problem with its place. */
  | "bad-unit"
  /** A unit file exceeds the size limit, or a project has more than 500 services. */
  | "too-large"
  /** The directory has no unit files. */
  | "unknown-unit"
  /** The cluster has another version of a folder, or its units or volumes belong to another application. */
  | "unit-differs"
  /** A folder mounts a local path in a way that cannot work. */
  | "unsupported"
  /** The options that the move from Docker has remembered for the project cannot be read. */
  | "unreadable-options"
  /** A count of `scale` is refused, or is for a service that has no replicas. */
  | "invalid-scale"
  /** The cluster lacks something that a service needs, such as a machine or an external secret. */
  | "cannot-run"
  /** The caller is limited to the project, and may not run one of its services. */
  | "not-allowed"
  /** An image is missing and may be neither pulled nor built, or cannot be checked for an update. */
  | "no-image"
  /** The deployment would lose or replace data, or remove its protection. */
  | "data-conflict"
  /** Docker runs the same project on the same data. */
  | "project-conflict"
  /** A local path could not be copied to its volume. */
  | "copy-failed"
  /** A machine must be updated first. */
  | "update-conflict"
  /** The cluster has tried the deployment, and it has failed. */
  | "deployment-failed"
  /** The deployment has done all that it could, but not all that was asked: see `deployment.undone`. */
  | "left-undone"
  /** Another client has cancelled the deployment, or its reservation has expired. */
  | "cancelled";

/** Options of the {@link DeployError} constructor. */
export interface DeployErrorOptions extends ErrorOptions {
  /** What the user can do about the error. */
  readonly hint?: string | undefined;
  /** Further lines to print below the message. */
  readonly details?: readonly string[] | undefined;
  /** The last state of the deployment. */
  readonly deployment?: DeploymentInfo | undefined;
  /** See {@link DeployError.rollback}. */
  readonly rollback?: DeploymentInfo | undefined;
  /** See {@link DeployError.undone}. */
  readonly undone?: readonly Consequence[] | undefined;
}

const BRAND = Symbol.for("@flotilla/deploy.DeployError");

/**
 * The error class of `@flotilla/deploy`. A faulty file causes a `ComposeError` instead, and a failed
 * request or build a `ClientError`.
 *
 * @example
 * ```ts
 * if (DeployError.is(error)) console.error(error.code, error.deployment?.services);
 * ```
 */
export class DeployError extends Error {
  /** The kind of failure. `message` is for people and may change. */
  readonly code: DeployErrorCode;
  /** What the user can do about the error. */
  readonly hint: string | undefined;
  /** Further lines to print below the message. */
  readonly details: readonly string[];
  /** The last state of a deployment that was followed to its end, with each service's failure. */
  readonly deployment: DeploymentInfo | undefined;
  /** The last state of the rollback that has followed an atomic deployment. `deployment.undo` says what it left out. */
  readonly rollback: DeploymentInfo | undefined;
  /** With the code `left-undone`: the work that `accept` does not name. */
  readonly undone: readonly Consequence[];

  constructor(code: DeployErrorCode, message: string, options: DeployErrorOptions = {}) {
    super(message, options);
    Object.defineProperty(this, BRAND, { value: true });
    this.name = "DeployError";
    this.code = code;
    this.hint = options.hint;
    this.details = options.details ?? [];
    this.deployment = options.deployment;
    this.rollback = options.rollback;
    this.undone = options.undone ?? [];
  }

  /** Returns true for a DeployError from any copy of this package. */
  static is(error: unknown): error is DeployError {
    return typeof error === "object" && error !== null && BRAND in error;
  }
}
