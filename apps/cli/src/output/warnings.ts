import type { Client, Warning } from "@flotilla/client";
import { reworded } from "@flotilla/client/internal";
import type { Warn } from "@flotilla/deploy/internal";
import { printable } from "./printable.js";

interface ErrorOutput {
  readonly warn: (warning: Warning) => void;
}

/** Returns the function that prints the warnings of a deployment's steps. */
export function warningPrinter(context: ErrorOutput): Warn {
  return ({ code, message, hint }) => {
    // `printLoadWarnings` prints these, with their places.
    if (code === "compose-file") return;
    if (code === "cluster") printWarning(context, message);
    else if (code === "unit-file") context.warn(message);
    else context.warn(reworded(message, (text) => printable(`warning: ${text}`)));
    if (hint !== undefined) context.warn(reworded(message, () => printable(`  hint: ${hint}`)));
  };
}

/** Returns the context for a check of `@flotilla/deploy` that only reads the cluster and warns. */
export function reporting(context: ErrorOutput & { readonly api: Client }): {
  readonly api: Client;
  readonly warn: Warn;
} {
  return { api: context.api, warn: warningPrinter(context) };
}

/** Prints a warning with its hint on a line of its own. Any other line break is escaped. */
export function printWarning(context: ErrorOutput, warning: Warning): void {
  for (const line of warning.split(/\n(?= {2}hint: )/)) {
    context.warn(reworded(warning, () => printable(line)));
  }
}
