import type { Warn } from "@flotilla/deploy/internal";
import { printable } from "./printable.js";

interface ErrorOutput {
  readonly warn: (line: string) => void;
}

/** Returns the function that prints the warnings of a deployment's steps. */
export function warningPrinter(context: ErrorOutput): Warn {
  return ({ code, message }) => {
    if (code === "cluster") printWarning(context, message);
    else context.warn(printable(`warning: ${message}`));
  };
}

/** Prints a warning with its hint on a line of its own. Any other line break is escaped. */
export function printWarning(context: ErrorOutput, warning: string): void {
  const lines = warning.split(/\n(?= {2}hint: )/);
  for (const line of lines) context.warn(printable(line));
}
