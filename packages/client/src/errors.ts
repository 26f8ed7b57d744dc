import type { Consequence } from "./api/consequences.js";
import type { ErrorBody, ErrorReason } from "./api/errors.js";

const BRAND = Symbol.for("@flotilla/client.ClientError");

/** The details of a failure other than its message. */
export interface ClientErrorOptions extends ErrorOptions {
  readonly reason?: ErrorReason | undefined;
  readonly status?: number;
  readonly hint?: string | undefined;
  readonly details?: readonly string[];
  readonly consequences?: readonly Consequence[];
}

/**
 * The client's only error class. `code` is an API error code (`unknown-unit`, `bad-unit`, …) or one
 * of these:
 *
 * - `unreachable`: no endpoint could be reached, or a response was interrupted.
 * - `uncertain`: a change was sent, but no response arrived.
 * - `not-flotilla`: the server is not a Flotilla node.
 * - `bad-endpoint`: an endpoint is invalid.
 * - `bad-context`: a context is unknown or unusable, or a credential is damaged.
 * - `bad-contexts-file`: the file of saved contexts cannot be read.
 * - `no-tunnel`: a context's SSH tunnel could not be opened.
 * - `timeout`: a container did not stop in time.
 * - `rollout-failed`, `deployment-failed`: the change that was waited for did not succeed.
 *
 * @example
 * ```ts
 * try {
 *   await cluster.destroy("web.service");
 * } catch (error) {
 *   if (!ClientError.is(error) || error.code !== "unknown-unit") throw error;
 * }
 * ```
 */
export class ClientError extends Error {
  /** A stable error code. Match on this rather than on `message`, which may change. */
  readonly code: string;
  /** The cause, if `code` has several. It is as stable as the code. */
  readonly reason?: ErrorReason;
  /** The HTTP status, if a node responded. */
  readonly status: number | undefined;
  /** A suggestion for fixing the error. */
  readonly hint: string | undefined;
  /** A unit file's diagnostics, or each endpoint's error, one per entry. */
  readonly details: readonly string[];
  /** With the code `not-accepted`: the consequences that the request must name in `accept`. */
  readonly consequences: readonly Consequence[];

  constructor(code: string, message: string, options: ClientErrorOptions = {}) {
    super(message, options);
    Object.defineProperty(this, BRAND, { value: true });
    this.name = "ClientError";
    this.code = code;
    if (options.reason !== undefined) this.reason = options.reason;
    this.status = options.status;
    this.hint = options.hint;
    this.details = options.details ?? [];
    this.consequences = options.consequences ?? [];
  }

  /** Checks whether a value is a ClientError, including one from another copy of this package. */
  static is(error: unknown): error is ClientError {
    return typeof error === "object" && error !== null && BRAND in error;
  }

  /** Creates an error from an error response's status and body. */
  static ofAnswer(status: number, text: string): ClientError {
    const body = parseBody(text);
    if (body?.error?.message === undefined) {
      const message = `the server answered with HTTP ${status}, but it is not a Flotilla API`;
      return new ClientError("not-flotilla", message, {
        status,
        hint: "check that the endpoint is not the store's client port; the default API port is 49153",
      });
    }
    const { code, reason, message, hint, diagnostics = [], consequences = [] } = body.error;
    return new ClientError(code, message, {
      reason,
      status,
      hint,
      details: diagnostics,
      consequences,
    });
  }
}

function parseBody(text: string): ErrorBody | undefined {
  try {
    return JSON.parse(text) as ErrorBody;
  } catch {
    return undefined;
  }
}
