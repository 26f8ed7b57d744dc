import type { SimulatedGroup } from "../group/group.js";
import type { Random } from "../random.js";
import type { FaultRates, Scenario } from "../scenario/scenario.js";

/** The context passed to a fault. */
export interface FaultContext {
  readonly group: SimulatedGroup;
  /**
   * A generator private to this fault, so that skipping another fault does not change its draws.
   */
  readonly random: Random;
  readonly scenario: Scenario;
  /** Runs an action after a delay, unless the faults have been healed by then. */
  later(ms: number, run: () => void): void;
}

/** A kind of fault: the key of its rate in the scenario, and the function that injects it. */
export interface Fault {
  readonly kind: keyof FaultRates;
  inject(context: FaultContext): void;
}
