import type { Readable } from "node:stream";

/** The `exec` request of a shell. */
export interface ExecCall {
  /** The page's bearer token, unchecked. */
  readonly token: string;
  readonly path: string;
  /** The first line of the request's body. */
  readonly body: unknown;
  /** The values of its further lines. */
  readonly following: AsyncIterable<unknown>;
  /** Aborts when the page has gone. */
  readonly signal: AbortSignal;
}

/**
 * Sends an `exec` request to the API, and resolves to the response's body. If it rejects, the page
 * shows the error's `message` and `hint`, and logs out if its `status` is 401.
 */
export type OpenExec = (call: ExecCall) => Promise<Readable>;
