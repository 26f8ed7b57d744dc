import type { RolloutFailure } from "./rollouts.js";

/**
 * A rolling restart of a unit, or of the instances of a template. Each is restarted on its machine,
 * and must be healthy before the next is stopped. A global unit is restarted machine by machine.
 */
export interface PutRollingRestart {
  /** Restart only these instances. Default: all that are launched on a machine, except finished jobs. */
  readonly units?: readonly string[];
  /** How long a unit must stay healthy, in milliseconds. Default: 1,000. */
  readonly healthyMs?: number;
  /** The time limit for a unit to become healthy, in milliseconds. Default: 300,000. */
  readonly deadlineMs?: number;
  /** Whether the last unit must become healthy too. If false, it only has to start. Default: true. */
  readonly awaitLast?: boolean;
}

/** The progress of a rolling restart. */
export interface RollingRestartInfo {
  readonly name: string;
  /** `failed` leaves the remaining units running. */
  readonly phase: "running" | "done" | "failed";
  readonly reason: string;
  readonly failure?: RolloutFailure;
  readonly units: readonly {
    readonly name: string;
    /** The machine, for a global unit, which has one entry per machine. */
    readonly machine?: string;
    readonly restarted: boolean;
  }[];
}
