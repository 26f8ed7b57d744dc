/** The codes of {@link ContainerError}. */
export type ContainerErrorCode =
  /** An invalid option or specification. */
  | "invalid-argument"
  /** The helper process cannot be started: no perl, or the machine's kernel lacks something. */
  | "helper-unavailable"
  /** A newer release left a helper that this one cannot use. Its units are left running. */
  | "helper-too-new"
  /** The helper process exited unexpectedly. Every process that it started is killed. */
  | "helper-lost"
  /** Another runtime holds the same directory or cgroup parent. */
  | "in-use"
  /** A sandbox with this name already exists. */
  | "exists"
  /** The sandbox was deleted. */
  | "not-found"
  /** The process is not one of the sandbox's, or is gone. */
  | "no-process"
  /** Processes survive SIGKILL (uninterruptible sleep), so the sandbox cannot be removed yet. */
  | "busy"
  /** fork, pipe, mkdir, or a write to a cgroup failed. */
  | "resources"
  /** A specification needs a container, and no OCI runtime is available. */
  | "no-oci-runtime"
  /** The Docker Engine's socket does not answer. */
  | "engine-unreachable"
  /** The Docker Engine answered with an error, or cannot run units. */
  | "engine-refused"
  /** A path to copy from or to does not exist in the container. */
  | "no-path"
  /** A copy from or to a container failed; the message has the cause. */
  | "copy-failed"
  /** `run` could not start its program. The `cause` is the `SpawnFailure`. */
  | "not-started"
  /** The program of `run` wrote more than `maxOutputBytes`. */
  | "too-much-output"
  /** The root directory is missing or is not a directory. */
  | "bad-root"
  /** The runtime was disposed of. */
  | "closed";

const BRAND = Symbol.for("@flotilla/container.ContainerError");

/**
 * The error class of `@flotilla/container`. `code` identifies the case.
 *
 * @example
 * ```ts
 * try { await runtime.create(spec); } catch (error) {
 *   if (ContainerError.is(error) && error.code === "bad-root") report(error.message);
 * }
 * ```
 */
export class ContainerError extends Error {
  /** A stable identifier. `message` is for users and may change. */
  readonly code: ContainerErrorCode;

  constructor(code: ContainerErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    Object.defineProperty(this, BRAND, { value: true });
    this.name = "ContainerError";
    this.code = code;
  }

  /** True for a ContainerError of any copy of this package. */
  static is(error: unknown): error is ContainerError {
    return typeof error === "object" && error !== null && BRAND in error;
  }
}
