import { inspect, types } from "node:util";
import { RaftError } from "../../index.js";
import type { AppliedEntry, StateMachine } from "../types.js";

type Applying<Command, Result> = Pick<StateMachine<Command, Result>, "apply">;

/** Divides entries into calls of `apply`, so that each result can be matched to its command. */
export class ApplyCalls<Command, Result> {
  readonly #machine: Applying<Command, Result>;
  /** Becomes 1 once the results of a call do not fit its commands. A single result cannot be misplaced. */
  #entriesMax = Number.POSITIVE_INFINITY;

  constructor(machine: Applying<Command, Result>) {
    this.#machine = machine;
  }

  /**
   * Applies entries, and returns each command's result at its entry's position. Entries with and
   * without a command go in separate calls, so that a state machine that skips the latter cannot
   * shift the results.
   *
   * @throws RaftError `invalid-config` if `apply` returns before it has finished
   */
  apply(entries: readonly AppliedEntry<Command>[]): readonly (Result | undefined)[] {
    const results: (Result | undefined)[] = [];
    for (let start = 0; start < entries.length;) {
      const hasCommands = entries[start]!.command !== null;
      const limit = Math.min(entries.length, start + this.#entriesMax);
      let end = start + 1;
      while (end < limit && (entries[end]!.command !== null) === hasCommands) end++;
      const returned = this.#machine.apply(entries.slice(start, end));
      checkFinished(returned);
      const matched = hasCommands ? this.#match(returned, end - start) : [];
      for (let at = 0; at < end - start; at++) results.push(matched[at]);
      start = end;
    }
    return results;
  }

  /** Returns no results if it is unclear whose they are. The state is right all the same. */
  #match(results: readonly Result[] | undefined, commands: number): readonly Result[] {
    if (!results?.length) return [];
    if (results.length === commands) return results;
    this.#entriesMax = 1;
    return commands === 1 ? results : [];
  }
}

/** An async function that awaits nothing has finished. Only `inspect` can tell that synchronously. */
function checkFinished(returned: unknown): void {
  if (!types.isPromise(returned) || !inspect(returned, { depth: 0 }).includes("<pending>")) return;
  const message = "the state machine's apply returned before it had finished; it must not be async";
  throw new RaftError("invalid-config", message);
}
