import type { Availability, PostRebalance } from "./machines.js";
import type { DesiredState } from "./units.js";
import type { Warning } from "./warnings.js";

/** The changes to simulate. */
export interface PlanRequest {
  /** Units to create or change, as with `PUT /units/NAME`. */
  readonly units?: readonly {
    readonly name: string;
    readonly content?: string;
    readonly desired?: DesiredState;
    readonly again?: boolean;
  }[];
  /** A rolling update of a unit, or of all instances of a template. */
  readonly deploy?: { readonly name: string; readonly content: string };
  /** Names of units to destroy. */
  readonly destroy?: readonly string[];
  /** Names of units to restart. */
  readonly restart?: readonly string[];
  readonly machines?: readonly { readonly id: string; readonly availability: Availability }[];
  /** A rebalance, simulated after all other changes. */
  readonly rebalance?: PostRebalance;
}

/** The planned change to a unit's file and desired state. */
export interface PlannedUnit {
  readonly name: string;
  readonly change: "created" | "changed" | "removed" | "none";
  /** Absent if the unit does not exist yet. */
  readonly before?: { readonly hash: string; readonly desired: DesiredState };
  /** Absent if the unit would be destroyed. */
  readonly after?: { readonly hash: string; readonly desired: DesiredState };
  /** Whether the unit is running and would be restarted, with its new file if it gets one. */
  readonly restarts: boolean;
  /** Warnings about the unit file. */
  readonly warnings: readonly Warning[];
}

/** A unit that would be scheduled, moved or unscheduled. */
export interface PlannedMove {
  readonly unit: string;
  readonly from?: string;
  readonly to?: string;
  readonly reason: string;
}

/** A consequence of a plan that was not asked for. */
export interface SideEffect {
  /**
   * - `stays`: the unit remains on a machine that is drained
   * - `stops`: the unit stops or restarts with one that it depends on, or moves to its volume's standby
   * - `abandons`: the unit starts on another machine without the data of an anonymous volume (only
   *   from a manager that still runs 0.7.0)
   * - `data`: other data remains on a machine
   */
  readonly kind: "stays" | "stops" | "abandons" | "data";
  readonly unit?: string;
  /** One line for people. */
  readonly text: string;
}

/** The effects of the changes, as computed by the engine's planner. */
export interface PlanResult {
  /**
   * The store revision that the plan is based on. The plan is valid until something else changes.
   */
  readonly revision: number;
  readonly units: readonly PlannedUnit[];
  /** The moves, in the order in which they would happen. */
  readonly moves: readonly PlannedMove[];
  /** The units that would be left without a machine, with the reasons. */
  readonly waiting: readonly { readonly unit: string; readonly reason: string }[];
  /** Everything else that stops or stays behind. Absent if there is nothing. */
  readonly sideEffects?: readonly SideEffect[];
}
