import { constants } from "node:os";
import { messageOf } from "@flotilla/internal";

/** The verbs whose output is all that they do, so that a reader may stop at any point. */
const PRINTING = new Set(
  `audit cat completion config containers convert diff events explain get graph history images info
  inspect journal list-machines list-unit-files list-units logs ls names port ps releases schema services
  stats status top units version watch`.split(/\s+/),
);

/** A shell reports this code for a program that a closed pipe has ended. */
const BROKEN_PIPE = 128 + constants.signals.SIGPIPE;

let verb: string | undefined;

/** Ends the process if standard output fails. Call the result with the verb, once that is known. */
export function watchOutput(): (name: string) => void {
  verb = undefined;
  process.stdout.off("error", exit).on("error", exit);
  return (name) => {
    verb = name;
  };
}

/** `flotilla compose ps | head` is a success. `flotilla compose up | head` ends before its result is known. */
function exit(error: NodeJS.ErrnoException): void {
  if (error.code === "EPIPE") {
    process.exit(verb === undefined || PRINTING.has(verb) ? 0 : BROKEN_PIPE);
  } else {
    process.stderr.write(`flotilla: standard output: ${messageOf(error)}\n`);
    process.exit(1);
  }
}
