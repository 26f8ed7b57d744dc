import type { RolloutStep } from "./next-step.js";

/** Lets a feature hold a rollout back, or end it. */
export interface RolloutGate {
  /** Returns the step if it may go ahead, and otherwise the step to take instead. */
  admit(name: string, step: RolloutStep): RolloutStep;
}

/** Passes a step through all gates. */
export function admit(gates: readonly RolloutGate[], name: string, step: RolloutStep): RolloutStep {
  return gates.reduce((next, gate) => gate.admit(name, next), step);
}
