import { ClientError } from "@flotilla/client";
import { DeployError } from "@flotilla/deploy/internal/light";
import { messageOf } from "@flotilla/internal";

/** An error for the user, with an optional hint. The default exit code is 1. */
export class CliError extends Error {
  readonly code: string;
  readonly hint: string | undefined;
  readonly details: readonly string[];
  readonly exitCode: number;

  constructor(
    message: string,
    options: ErrorOptions & {
      code?: string;
      hint?: string | undefined;
      details?: readonly string[];
      exitCode?: number;
    } = {},
  ) {
    super(message, options);
    this.name = "CliError";
    this.code = options.code ?? "failed";
    this.hint = options.hint;
    this.details = options.details ?? [];
    this.exitCode = options.exitCode ?? 1;
  }
}

/**
 * The error code for a wait that the user interrupted. The command's remaining steps are skipped.
 */
export const INTERRUPTED = "interrupted";

/** Ends a command with an exit code, without printing an error. */
export class Exit extends Error {
  readonly exitCode: number;

  constructor(exitCode: number) {
    super(`exit code ${exitCode}`);
    this.name = "Exit";
    this.exitCode = exitCode;
  }
}

/** Converts an error of a deployment's steps. A refused count or file size is a usage error. */
export function fromDeployError(error: DeployError): CliError {
  const { code, message, hint, details } = error;
  const isOfScale = code === "invalid-scale";
  const exitCode = isOfScale || code === "too-large" ? 2 : 1;
  const options = { code, hint, details, cause: error, exitCode };
  return new CliError(isOfScale ? `--scale: ${message}` : message, options);
}

/** Formats an error for the user: message, details and hint. */
export function errorText(error: unknown): string {
  const lines = [`flotilla: ${messageOf(error)}`];
  if (error instanceof CliError || ClientError.is(error) || DeployError.is(error)) {
    lines.push(...error.details.map((detail) => `  ${detail}`));
    if (error.hint !== undefined) lines.push(`  hint: ${error.hint}`);
  } else if (messageOf(error).startsWith("etcdserver: permission denied: ")) {
    // flotillad appends the reason if the caller's role forbids the request.
    lines.push("  hint: run the command as root on a manager, or with an admin context");
  } else if (/certificate/.test(messageOf(error))) {
    // A TLS error from the store, which some commands connect to directly.
    lines.push(
      "  hint: the store requires a client certificate: give --ca-file, --cert-file and " +
        "--key-file",
    );
  } else if (isStoreOutage(error)) {
    lines.push("  hint: run flotilla doctor to check that a majority of the store's members is up");
  }
  return lines.join("\n");
}

/** The store's client is not imported for this, because most commands do not need it. */
function isStoreOutage(error: unknown): boolean {
  const isOfStore = error instanceof Error && error.name === "KvError" && "status" in error;
  return isOfStore && (error.status === "Unavailable" || error.status === "DeadlineExceeded");
}
