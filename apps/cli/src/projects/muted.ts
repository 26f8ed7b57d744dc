import type { Context } from "../command-context.js";

/** Returns a context that prints nothing to standard output. */
export function muted(context: Context): Context {
  return { ...context, output: context.output.writingBy(async () => undefined) };
}
