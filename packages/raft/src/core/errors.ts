/** The codes of a {@link RaftError}, from both the core and the driver. */
export type RaftErrorCode =
  /** The entries were compacted. */
  | "compacted"
  /** The entries are not available yet. */
  | "unavailable"
  | "snapshot-out-of-date"
  | "snapshot-temporarily-unavailable"
  /** The proposal did not take effect and never will. Safe to retry. */
  | "proposal-dropped"
  /** The proposal may or may not take effect: leadership changed or time ran out. Not safe to retry blindly. */
  | "proposal-uncertain"
  /** No leader could confirm the read in time. */
  | "read-unavailable"
  | "step-local-message"
  | "step-peer-not-found"
  | "invalid-config"
  /** A peer's message violates the protocol. It had no effect; drop it. */
  | "invalid-message"
  /**
   * A peer's message contradicts what is committed here: this member's log or the peer's was lost
   * or mixed up with another group's. It had no effect; stop the member and investigate.
   */
  | "diverged"
  /** The data on disk has damage that a crash cannot explain. The message names file, offset and index. */
  | "corrupt"
  /** A write or fsync failed: the log is poisoned and the process must stop. */
  | "storage-failed"
  | "disk-full"
  /** The data directory or peer belongs to another cluster or member. */
  | "wrong-cluster"
  /** This member's or a peer's certificate was rejected. */
  | "bad-certificate"
  | "stopped";

const BRAND = Symbol.for("@flotilla/raft.RaftError");

/**
 * The error class of `@flotilla/raft`. Use `code` to distinguish cases.
 *
 * @example
 * ```ts
 * try { await group.propose(command); } catch (error) {
 *   if (RaftError.is(error) && error.code === "proposal-dropped") retry();
 * }
 * ```
 */
export class RaftError extends Error {
  /** Identifies the error. `message` is for humans and may change. */
  readonly code: RaftErrorCode;

  constructor(code: RaftErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    Object.defineProperty(this, BRAND, { value: true });
    this.name = "RaftError";
    this.code = code;
  }

  /** True for a RaftError of any copy of this package. */
  static is(error: unknown): error is RaftError {
    return typeof error === "object" && error !== null && BRAND in error;
  }
}
