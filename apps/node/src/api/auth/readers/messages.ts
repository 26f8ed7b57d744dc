// Flotilla's own messages can quote a unit's command, or what a check of it has printed. They are stored
// as they were written, also by earlier releases, so the quotes are hidden when a reader asks for them.

import { HIDDEN } from "@flotilla/client/internal";

/** The supervisor's lines whose details name only units, keys, images and other resources. */
const SHOWN_DETAILS =
  /^(?:Dependency failed|Failed to prepare|Not (?:applied|enforced|restarting)|Running without limits|(?:Cannot queue|Queued) \w+ job|Start(?:ing|ed) |Stopp(?:ing|ed) |Finished |Failed to start |[Pp]ulling |Using the stored |waiting )|^[^:]*(?:lines are missing here|was not searched): /;

const FAILED_STEP = /^(Failed at step \w+ running )/;
const FAILURE_CAUSE = /not found|no such file or directory|permission denied|exec format error/i;
/** The report of a socket's command, which begins with the program. */
const COMMAND_EXIT = /^.+(?= exited: code=[^:]*$)/s;

/** Returns a line of the supervisor without the details that may quote the unit. */
export function hideLineDetails(message: string): string {
  const step = FAILED_STEP.exec(message)?.[1];
  if (step !== undefined) return `${step}${HIDDEN}: ${causeIn(message)}`;
  if (SHOWN_DETAILS.test(message)) return message;
  if (COMMAND_EXIT.test(message)) return message.replace(COMMAND_EXIT, HIDDEN);
  return message.replace(/: .*/s, `: ${HIDDEN}`);
}

/** The errors that crun, runc and the Perl helper write to the standard error of a command that cannot run. */
const RUNTIME_ERROR =
  /executable file `|exec container process |exec failed: unable to start container process|^cannot execute /;

/** Returns the line to show in place of a runtime's error, or undefined for a program's own line. */
export function hideRuntimeError(message: string): string | undefined {
  if (!RUNTIME_ERROR.test(message)) return undefined;
  return `cannot run ${HIDDEN}: ${causeIn(message)}`;
}

function causeIn(message: string): string {
  return FAILURE_CAUSE.exec(message)?.[0] ?? HIDDEN;
}

/** The quotes that reach states, deployments, events and findings. The first group precedes each. */
const QUOTES: readonly RegExp[] = [
  /(\bthe hook ).+?(?= failed \(code=|; hint: |$)/gs,
  /(\bthe dump command in \S+ [^:]*: ).+/gs,
  // A diagnostic of a unit file.
  /(\S:\d+:\d+: (?:error|warning): ).+/gs,
];

/** Returns any other text of Flotilla without its quotes of a unit. */
export function hideQuotes(text: string): string {
  return QUOTES.reduce((rest, quote) => rest.replace(quote, `$1${HIDDEN}`), text);
}
