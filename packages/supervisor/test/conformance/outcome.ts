import type { Scenario } from "./scenarios.js";

/** A unit's outcome: the states it went through, and its last result. */
export interface UnitOutcome {
  readonly states: readonly string[];
  readonly result: string;
}

/** The units' outcomes, by their names in the scenario file, and the requested jobs' results. */
export interface Outcome {
  readonly units: Readonly<Record<string, UnitOutcome>>;
  readonly jobs: readonly string[];
  /** It ended as the scenario says. */
  readonly arrived: boolean;
}

/** Describes a run's mismatch in one line for a test message; undefined if there is none. */
export function describeMismatch(
  { differs, until }: Scenario,
  ours: Outcome,
  theirs: Outcome,
): string | undefined {
  const difference = differenceOf(ours, theirs);
  if (!ours.arrived) return [`ours never came to "${until.join(" ")}"`, ...difference].join("; ");
  if (differs === undefined) return difference.length > 0 ? difference.join("; ") : undefined;
  // Also report an expected difference that has disappeared.
  return difference.length > 0 ? undefined : `no longer differs, though "${differs}"`;
}

function differenceOf(ours: Outcome, theirs: Outcome): readonly string[] {
  const our = linesOf(ours);
  const their = linesOf(theirs);
  return [...our.keys()]
    .filter((key) => our.get(key) !== their.get(key))
    .map((key) => `${key}: ours "${our.get(key)}", systemd's "${their.get(key)}"`);
}

function linesOf({ units, jobs }: Outcome): ReadonlyMap<string, string> {
  const lines = Object.entries(units).map(([name, { states, result }]): [string, string] => [
    name,
    [...states, `(${result})`].join(" "),
  ]);
  return new Map([...lines, ["jobs", jobs.join(", ")]]);
}
