import type { Acceptance } from "./consequences.js";
import type { Warning } from "./warnings.js";

/**
 * A rolling update of a unit, or of all instances of a template. A global unit is updated machine
 * by machine.
 */
export interface PutRollout extends Acceptance {
  readonly content: string;
  /** The maximum number of units to update concurrently. Default: 1. */
  readonly atOnce?: number;
  /**
   * How long a unit must stay healthy before the next is updated, in milliseconds. Default: 5,000.
   */
  readonly healthyMs?: number;
  /** The time limit for a unit to become healthy, in milliseconds. Default: 300,000. */
  readonly deadlineMs?: number;
  /** Pause after this many units until the rollout is promoted. Default: 0, which never pauses. */
  readonly canaries?: number;
  /**
   * Roll all units back to their previous file if one fails, unless the previous image would then start
   * on data that a newer one could write to. Default: true.
   */
  readonly revert?: boolean;
  /** With `revert`, roll them back even then. The managers need the capability `forced-reverts`. */
  readonly forceRevert?: boolean;
  /**
   * Start first: run an extra instance of the template on the new file before a serving one is
   * stopped. It is destroyed when the rollout ends. Default: false.
   */
  readonly surge?: boolean;
}

/** The failure that stopped a rollout. */
export interface RolloutFailure {
  /**
   * `failed`, `exited`, `restarted`, `unhealthy`, `timeout`, `unplaced`, `image` or `unprepared`.
   * Later releases may add causes.
   */
  readonly cause: string;
  /** It may be absent if a machine could not fetch the image. */
  readonly unit?: string;
  /** The unit of the container that failed, if `unit` is a pod. */
  readonly container?: string;
  /** The ID of the machine on which it failed. */
  readonly machine?: string;
  /** Present if it was not reverted because a newer image could write to the data at this path of a container. */
  readonly newerData?: string;
  /** The rollout was not reverted, because the earlier file would open what the new one protects. */
  readonly keepsProtection?: boolean;
  /** The rollout was refused before any unit had got the new file. */
  readonly untouched?: boolean;
}

/** The progress of a rolling update. */
export interface RolloutInfo {
  readonly name: string;
  /** The number of its version in the history. It is 0 if a project's deployment needed no rollout. */
  readonly revision?: number;
  readonly phase: "running" | "paused" | "done" | "failed" | "reverting" | "reverted";
  readonly reason: string;
  /** The first failure, which `reason` describes. */
  readonly failure?: RolloutFailure;
  /** The extra instance, while it exists. It is not among `units`. */
  readonly surge?: string;
  /** Only in the response that starts a rollout. For example, the registry could not be asked. */
  readonly warnings?: readonly Warning[];
  readonly units: readonly {
    readonly name: string;
    /** The machine, for a global unit, which has one entry per machine. */
    readonly machine?: string;
    /** Whether the unit has the new file. */
    readonly updated: boolean;
  }[];
}

/** One version in the history of a template or unit. */
export interface RolloutRevision {
  /** Increases with each deployed version. A version that is deployed again gets a new number. */
  readonly revision: number;
  /** SHA-1 of `content`, or of the file that it has replaced in place. */
  readonly hash: string;
  /** The state of its rollout; `done` for a version that was submitted without one. */
  readonly phase: RolloutInfo["phase"];
  /** The stored unit file with its pins. Deploy it to return to this version. The role `read` gets it with hidden values. */
  readonly content: string;
}
