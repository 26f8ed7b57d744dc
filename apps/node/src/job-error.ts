import { messageOf } from "@flotilla/internal";
import { NodeError, type NodeErrorCode } from "./errors.js";

/** A failed image operation. `code` is that of an ImageError, or of a NodeError on another machine. */
export class JobError extends Error {
  readonly code: string;
  readonly hint: string | undefined;

  constructor(code: string, message: string, hint?: string) {
    super(message);
    this.name = "JobError";
    this.code = code;
    this.hint = hint;
  }
}

/** Converts any error with `code` and `hint` properties. Other errors get the code `failed`. */
export function toJobError(error: unknown): JobError {
  if (error instanceof JobError) return error;
  const { code, hint } = Object(error) as { code?: unknown; hint?: unknown };
  return new JobError(
    typeof code === "string" && /^[a-z-]+$/.test(code) ? code : "failed",
    messageOf(error),
    typeof hint === "string" ? hint : undefined,
  );
}

const NODE_CODES: Readonly<Record<string, NodeErrorCode>> = {
  "not-found": "not-found",
  unavailable: "machine-unreachable",
  "machine-unreachable": "machine-unreachable",
  failed: "failed",
  io: "failed",
};

/** Converts a JobError for a response with an HTTP status. Other errors are returned unchanged. */
export function toNodeError(error: unknown): unknown {
  if (!(error instanceof JobError)) return error;
  const { code, message, hint } = error;
  return new NodeError(NODE_CODES[code] ?? "bad-request", message, { ...(hint && { hint }) });
}

/** The longest error that a record holds, in characters. */
const ERROR_LIMIT = 1_000;

/** Returns an error with its hint, as one line for a record. */
export function errorText(error: unknown): string {
  const { message, hint } = toJobError(error);
  return `${message}${hint === undefined ? "" : ` (${hint})`}`.slice(0, ERROR_LIMIT);
}
