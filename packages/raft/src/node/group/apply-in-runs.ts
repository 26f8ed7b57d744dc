import { RaftError } from "../../index.js";
import type { AppliedEntry, StateMachine } from "../types.js";

type Applying<Command, Result> = Pick<StateMachine<Command, Result>, "apply">;

/**
 * Applies entries, and returns each command's result at its entry's position. Entries with and
 * without a command go in separate calls, so that a state machine that skips the latter cannot
 * shift the results.
 *
 * @throws RaftError `invalid-config` if the results do not fit the commands
 */
export function applyInRuns<Command, Result>(
  machine: Applying<Command, Result>,
  entries: readonly AppliedEntry<Command>[],
): readonly (Result | undefined)[] {
  const results: (Result | undefined)[] = [];
  for (let start = 0; start < entries.length; ) {
    const hasCommands = entries[start]!.command !== null;
    let end = start + 1;
    while (end < entries.length && (entries[end]!.command !== null) === hasCommands) end++;
    const count = end - start;
    const returned = machine.apply(entries.slice(start, end));
    checkResults(returned, hasCommands ? count : null);
    for (let at = 0; at < count; at++) results.push(hasCommands ? returned[at] : undefined);
    start = end;
  }
  return results;
}

/** `commands` is null if the entries had none. */
function checkResults(results: readonly unknown[], commands: number | null): void {
  if (!Array.isArray(results)) {
    const message = "the state machine's apply must return an array, and must not be async";
    throw new RaftError("invalid-config", message);
  }
  if (commands === null || results.length === commands || results.length === 0) return;
  const what = `the state machine's apply returned ${results.length} results for ${commands} commands`;
  throw new RaftError("invalid-config", `${what}; return one for each, in order`);
}
