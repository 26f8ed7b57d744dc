import type { ErrorBody } from "./api/errors.js";

const BRAND = Symbol.for("@flotilla/client.ClientError");

/** What can be told of a failure besides its message. */
export interface ClientErrorOptions extends ErrorOptions {
  readonly status?: number;
  readonly hint?: string | undefined;
  readonly details?: readonly string[];
}

/**
 * The one error class of the client. `code` is the API's own (`unknown-unit`, `bad-unit`, …), or one
 * of the client's: `unreachable` when no endpoint could be asked or an answer broke off, `uncertain` when a change was sent
 * and no answer came, `not-flotilla` when something else answered, `bad-endpoint`.
 *
 * @example
 * ```ts
 * try { await cluster.destroy("web.service"); } catch (error) {
 *   if (!ClientError.is(error) || error.code !== "unknown-unit") throw error;
 * }
 * ```
 */
export class ClientError extends Error {
  /** Which case it is; `message` is for people and may change. */
  readonly code: string;
  /** HTTP status, where a node answered. */
  readonly status: number | undefined;
  /** How to mend it. */
  readonly hint: string | undefined;
  /** A line each: a unit file's diagnostics, or what each endpoint said. */
  readonly details: readonly string[];

  constructor(code: string, message: string, options: ClientErrorOptions = {}) {
    super(message, options);
    Object.defineProperty(this, BRAND, { value: true });
    this.name = "ClientError";
    this.code = code;
    this.status = options.status;
    this.hint = options.hint;
    this.details = options.details ?? [];
  }

  /** True for a ClientError of any copy of this package. */
  static is(error: unknown): error is ClientError {
    return typeof error === "object" && error !== null && BRAND in error;
  }

  /** What an answer says that is an error. */
  static ofAnswer(status: number, text: string): ClientError {
    const body = parseBody(text);
    if (body?.error?.message === undefined) {
      const message = `the server answered with HTTP ${status}, but it is not a Flotilla API`;
      return new ClientError("not-flotilla", message, {
        status,
        hint: "check that the endpoint is not the store's client port; the default API port is 49153",
      });
    }
    const { code, message, hint, diagnostics = [] } = body.error;
    return new ClientError(code, message, { status, hint, details: diagnostics });
  }
}

function parseBody(text: string): ErrorBody | undefined {
  try {
    return JSON.parse(text) as ErrorBody;
  } catch {
    return undefined;
  }
}
