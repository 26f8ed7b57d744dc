import type { Warning } from "@flotilla/client";
import { reworded } from "@flotilla/client/internal";
import type { Warn } from "@flotilla/deploy/internal";
import { printable } from "./printable.js";

interface ErrorOutput {
  readonly warn: (warning: Warning) => void;
}

/** Returns the function that prints the warnings of a deployment's steps. */
export function warningPrinter(context: ErrorOutput): Warn {
  return ({ code, message }) => {
    if (code === "cluster") printWarning(context, message);
    else context.warn(reworded(message, (text) => printable(`warning: ${text}`)));
  };
}

/** Prints a warning with its hint on a line of its own. Any other line break is escaped. */
export function printWarning(context: ErrorOutput, warning: Warning): void {
  for (const line of warning.split(/\n(?= {2}hint: )/)) {
    context.warn(reworded(warning, () => printable(line)));
  }
}
