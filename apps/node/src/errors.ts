import type { Consequence, ErrorReason } from "@flotilla/client";

export type NodeErrorCode =
  | "bad-option"
  | "address-in-use"
  | "data-directory-in-use"
  | "corrupt-store"
  | "wrong-cluster"
  | "data-too-new"
  | "duplicate-machine"
  | "machine-removed"
  | "membership-conflict"
  | "store-unavailable"
  | "bad-unit"
  | "unknown-unit"
  | "unit-differs"
  | "volume-conflict"
  | "update-conflict"
  | "pool-conflict"
  | "project-conflict"
  | "deployment-in-progress"
  | "plan-changed"
  | "not-accepted"
  | "store-in-use"
  | "not-launched"
  | "forbidden-origin"
  | "unauthenticated"
  | "not-allowed"
  | "needs-manager"
  | "not-found"
  | "bad-request"
  | "compacted"
  | "machine-unreachable"
  | "failed";

const BRAND = Symbol.for("@flotilla/node.NodeError");

/** flotillad's only error class. `code` identifies the error, and `hint` suggests a fix. */
export class NodeError extends Error {
  readonly code: NodeErrorCode;
  /** The cause, for clients that must tell apart the errors of one code. */
  readonly reason?: ErrorReason;
  readonly hint?: string;
  readonly diagnostics?: readonly string[];
  readonly consequences?: readonly Consequence[];

  constructor(
    code: NodeErrorCode,
    message: string,
    options: ErrorOptions & {
      reason?: ErrorReason | undefined;
      hint?: string;
      diagnostics?: readonly string[];
      consequences?: readonly Consequence[];
    } = {},
  ) {
    super(message, options);
    Object.defineProperty(this, BRAND, { value: true });
    this.name = "NodeError";
    this.code = code;
    if (options.reason !== undefined) this.reason = options.reason;
    if (options.hint !== undefined) this.hint = options.hint;
    if (options.diagnostics !== undefined) this.diagnostics = options.diagnostics;
    if (options.consequences !== undefined) this.consequences = options.consequences;
  }

  static is(error: unknown): error is NodeError {
    return typeof error === "object" && error !== null && BRAND in error;
  }
}
