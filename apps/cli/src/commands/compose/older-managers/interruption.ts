import type { Context } from "../../../context.js";

/** Until it is disposed, Ctrl-C explains that the cluster continues, and then ends the process as usual. */
export function explainInterruption(
  { warn }: Pick<Context, "warn">,
  hint = "flotilla compose ps shows the result, and flotilla compose up applies the rest",
): Disposable {
  const explain = (): void => {
    warn("Interrupted. The cluster finishes the updates in progress, or rolls them back.");
    warn(`  hint: ${hint}`);
    process.kill(process.pid, "SIGINT");
  };
  process.once("SIGINT", explain);
  return { [Symbol.dispose]: () => void process.off("SIGINT", explain) };
}
