import type { UnitArgument } from "@flotilla/deploy/internal/units";
import { Progress } from "../output/terminal.js";
import { attempt, type UnitContext } from "./outcome.js";

/**
 * The number of units changed concurrently. The store syncs concurrent writes to disk in one batch.
 */
const AT_ONCE = 32;

/** A started attempt. `tell` prints its buffered output. */
interface Turn<T> {
  readonly arg: string;
  readonly result: Promise<PromiseSettledResult<T | undefined>>;
  readonly flush: () => Promise<void>;
}

/**
 * Runs an action for each argument, several at a time, and prints their output in argument order.
 * Returns the results in the same order, without those that failed.
 */
export async function attemptAll<T>(
  context: UnitContext,
  args: readonly string[],
  run: (context: UnitContext, argument: UnitArgument) => Promise<T | undefined>,
): Promise<T[]> {
  using progress = new Progress(process.stderr);
  const begin = starter(context, run);
  const turns: Turn<T>[] = [];
  const all: T[] = [];
  let next = 0;
  let end: PromiseRejectedResult | undefined;
  for (;;) {
    while (turns.length < AT_ONCE && next < args.length && !end) turns.push(begin(args[next++]!));
    const turn = turns.shift();
    if (turn === undefined) break;
    if (args.length > 1) progress.show(turn.arg, (next - turns.length - 1) / args.length);
    const result = await turn.result;
    await turn.flush();
    // Keep going: attempts in flight may still take effect, and must be reported.
    if (result.status === "rejected") end ??= result;
    else if (result.value !== undefined) all.push(result.value);
  }
  if (end) throw end.reason;
  return all;
}

/**
 * Returns a function that starts an attempt. It waits for any earlier attempt on the same unit or
 * its template.
 */
function starter<T>(
  context: UnitContext,
  run: (context: UnitContext, argument: UnitArgument) => Promise<T | undefined>,
): (arg: string) => Turn<T> {
  const begun = new Map<string, Promise<unknown>>();
  return (arg) => {
    const { own, flush } = withHeldOutput(context);
    const given = attempt(own, arg, (argument) => {
      const { name, template = name } = argument.name;
      const earlier = Promise.allSettled([begun.get(name), begun.get(template)]);
      const work = earlier.then(() => run(own, argument));
      begun.set(name, work);
      return work;
    });
    return { arg, result: Promise.allSettled([given]).then(([only]) => only), flush };
  };
}

/** Returns a context that buffers output, outcomes and failures until `tell` is called. */
function withHeldOutput(context: UnitContext): {
  readonly own: UnitContext;
  readonly flush: () => Promise<void>;
} {
  const words: (() => unknown)[] = [];
  const hold = async (word: () => unknown): Promise<void> => void words.push(word);
  const own: UnitContext = {
    ...context,
    output: context.output.writingBy((text) => hold(() => context.output.write(text))),
    note: (line) => void hold(() => context.note(line)),
    warn: (warning) => void hold(() => context.warn(warning)),
    outcomes: { add: (outcome, text) => hold(() => context.outcomes.add(outcome, text)) },
    failures: { push: (...errors) => void hold(() => context.failures.push(...errors)) },
  };
  const flush = async (): Promise<void> => {
    for (const word of words) await word();
  };
  return { own, flush };
}
