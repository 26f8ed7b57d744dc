import { ClientError } from "@flotilla/client";

/** An error to show to a person: what is wrong, and how to mend it. Exit code 1 unless said otherwise. */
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

/** The code of an error where the user no longer wanted to wait: what was to come next does not. */
export const INTERRUPTED = "interrupted";

/** Ends a command that has already said all that there is to say. */
export class Exit extends Error {
  readonly exitCode: number;

  constructor(exitCode: number) {
    super(`exit code ${exitCode}`);
    this.name = "Exit";
    this.exitCode = exitCode;
  }
}

/** An error as a person reads it: the message, what belongs to it, and how to mend it. */
export function errorText(error: unknown): string {
  const lines = [`flotilla: ${messageOf(error)}`];
  if (error instanceof CliError || ClientError.is(error)) {
    lines.push(...error.details.map((detail) => `  ${detail}`));
    if (error.hint !== undefined) lines.push(`  hint: ${error.hint}`);
  } else if (messageOf(error).startsWith("etcdserver: permission denied: ")) {
    // flotillad appends the reason if the caller's role forbids the request.
    lines.push("  hint: run the command as root on a manager, or with an admin context");
  } else if (/certificate/.test(messageOf(error))) {
    // Of the store, which is asked without the nodes in between.
    lines.push(
      "  hint: the store requires a client certificate: give --ca-file, --cert-file and " +
        "--key-file",
    );
  } else if (error instanceof Error && error.name === "KvError") {
    lines.push("  hint: run flotilla doctor to check that a majority of the store's members is up");
  }
  return lines.join("\n");
}

export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
