/** A resource that a service can be scaled by. */
export type Metric = "cpu" | "memory";

/** Percentages of one instance's reservation, by metric. */
export type Utilisation = { readonly [M in Metric]?: number };

/** Bounds, targets and timing of one service. It has at least one target. */
export interface ServicePolicy extends Utilisation {
  readonly min: number;
  readonly max: number;
  /** The time between two observations, in milliseconds. */
  readonly intervalMs: number;
  /** How long every observation must ask for more instances before they are added. */
  readonly upWindowMs: number;
  /** How long every observation must ask for fewer instances before they are removed. */
  readonly downWindowMs: number;
}

/**
 * One instance at one observation.
 *
 * - `measured`: it serves, and its utilisation is known.
 * - `warming`: it has just begun to serve, so it may carry load that is not measured yet.
 * - `unmeasured`: it serves, but its metrics are missing.
 * - `starting`: it has a machine and does not serve.
 * - `unplaced`: it waits for a machine.
 */
export type InstanceObservation =
  | { readonly name: string; readonly state: "measured"; readonly usage: Utilisation }
  | { readonly name: string; readonly state: "warming" | "unmeasured" | "starting" | "unplaced" };

/** A service at one moment. */
export interface ServiceObservation {
  /** Milliseconds of a monotonic clock. */
  readonly nowMs: number;
  readonly instances: readonly InstanceObservation[];
  /** A reason to change nothing, such as a rollout. */
  readonly paused?: string | undefined;
}

/** The count that one observation asks for. */
export interface Recommendation {
  readonly atMs: number;
  readonly count: number;
}

/** The memory between two decisions. Losing it only delays the next change. */
export interface ScalerState {
  /** The count that the last decision left. Any other count was set by a user. */
  readonly count: number;
  /** When this count was first seen. */
  readonly sinceMs: number;
  /** Uninterrupted recommendations for this count, oldest first, as far back as the windows. */
  readonly history: readonly Recommendation[];
  /** A user has removed instances, so none is added before this time. */
  readonly noGrowthUntilMs?: number | undefined;
}

/** The result of one observation. */
export interface ServiceDecision {
  /**
   * `scale` changes the count. `steady` and `stabilising` are normal operation. The others name an
   * obstacle: the maximum, instances without a machine, missing metrics, or a pause.
   */
  readonly kind:
    | "scale"
    | "steady"
    | "stabilising"
    | "at-max"
    | "unplaced"
    | "no-metrics"
    | "paused";
  readonly count: number;
  readonly reason: string;
  /** The average of the measured instances. */
  readonly usage: Utilisation;
  /** Pass this to the next call. Drop it if a change of the count could not be made. */
  readonly state: ScalerState;
}
