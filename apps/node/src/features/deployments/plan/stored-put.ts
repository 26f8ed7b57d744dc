// The codec of the runs in a stored `put` step. A leader of 0.7.0 may have planned the step, or may carry
// it out during an update. No other file knows the fields of that release.

import type { PlannedRun, PutStep } from "./program.js";

interface EarlierFields {
  readonly completedAt?: number;
  readonly completedFor?: string;
  readonly hasRun?: boolean;
  readonly skipsWaits?: boolean;
  /** Containers of the step's pod, as are those in `exited`. */
  readonly begun?: readonly string[];
  readonly exited?: readonly string[];
}

type StoredPut = PutStep & EarlierFields;

/** The replacer for the JSON of a program. */
export function encodePuts(_key: string, value: unknown): unknown {
  return isPut(value) ? encodePut(value) : value;
}

/** The reviver for the JSON of a program. */
export function decodePuts(_key: string, value: unknown): unknown {
  return isPut(value) ? decodePut(value) : value;
}

function isPut(value: unknown): value is StoredPut {
  const { type, units } = (value ?? {}) as Partial<PutStep>;
  return type === "put" && Array.isArray(units);
}

/** All units of a step have the same planned run. */
function encodePut(step: PutStep): StoredPut {
  const { units, runs } = step;
  if (runs === undefined) return step;

  const { cause, outcome, inputs } = runs[units[0] ?? ""] ?? {};
  const containers = Object.keys(runs).filter((name) => !units.includes(name));
  return {
    ...step,
    ...(outcome && { completedAt: outcome.endedAt ?? 0 }),
    ...(inputs?.files && { completedFor: inputs.files }),
    ...(cause && { hasRun: true, skipsWaits: cause === "direct" }),
    begun: containers.filter((name) => !runs[name]?.outcome),
    exited: containers.filter((name) => runs[name]?.outcome),
  };
}

function decodePut(stored: StoredPut): PutStep {
  const {
    completedAt,
    completedFor,
    hasRun,
    skipsWaits,
    begun = [],
    exited = [],
    ...step
  } = stored;
  if (step.runs !== undefined) return step;

  const runs: Record<string, PlannedRun> = {};
  for (const unit of step.units) {
    if (completedAt !== undefined) {
      const outcome = { result: "succeeded", endedAt: completedAt } as const;
      runs[unit] = { outcome, ...(completedFor && { inputs: { files: completedFor } }) };
    } else if (hasRun) runs[unit] = { cause: skipsWaits ? "direct" : "resume" };
  }
  for (const name of begun) runs[name] = { cause: "resume" };
  for (const name of exited) runs[name] = { outcome: { result: "succeeded" } };
  return Object.keys(runs).length === 0 ? step : { ...step, runs };
}
