import type { PlannedRun } from "./program.js";

/** A run that brings back a container which was running. */
export const RESUMED: PlannedRun = { cause: "resume" };

/** Returns a run that carries an earlier success over, and so never starts. `files` is the digest that it ran on. */
export function completedRun(endedAt?: number, files?: string): PlannedRun {
  const outcome = { result: "succeeded", ...(endedAt !== undefined && { endedAt }) } as const;
  return { outcome, ...(files && { inputs: { files } }) };
}

/** Returns the `runs` of a step that gives these units the same run. */
export function runsFor(units: readonly string[], run: PlannedRun): Record<string, PlannedRun> {
  return Object.fromEntries(units.map((unit) => [unit, run]));
}
