// What `compose ps` and the listings of `flotilla docker` have in common.
import { CliError } from "../errors.js";

/** The options that select containers by their state. */
export interface StateFilter {
  readonly status?: readonly string[];
  readonly filter?: string;
}

const STATES = ["created", "running", "restarting", "exited", "paused", "removing", "dead"];

/** Returns the states that the options select. Throws for an unknown one. */
export function wantedStates({ status = [], filter }: StateFilter): string[] {
  const states = [...status, ...(filter === undefined ? [] : [filter.replace(/^status=/, "")])];
  const unknown = states.find((state) => !STATES.includes(state));
  if (unknown === undefined) return states;
  const hint = "the states are created, running, restarting and exited";
  throw new CliError(`cannot filter by "${unknown}"`, { hint, exitCode: 2 });
}

/** Formats labels as Docker's listings do. */
export function labelsText(labels: Readonly<Record<string, string>>): string {
  return Object.entries(labels)
    .map(([name, value]) => `${name}=${value}`)
    .join(",");
}
