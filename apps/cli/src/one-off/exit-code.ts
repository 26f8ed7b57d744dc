import { CliError } from "../errors.js";

/** Docker's exit code for a failure of the tool, as opposed to one of the container's command. */
const RUN_FAILED = 125;

/** Gives an error of the tool the exit code that Docker gives it. */
export function withRunExitCode(error: unknown): unknown {
  if (!(error instanceof CliError)) return error;
  const { message, code, hint, details, cause } = error;
  return new CliError(message, { code, hint, details, cause, exitCode: RUN_FAILED });
}
