/** A rolling update of all instances of a template, or of one unit (machine by machine where it is global). */
export interface PutRollout {
  readonly content: string;
  /** Units that may be on their way; 1 by default. */
  readonly atOnce?: number;
  /** How long a unit must be well before the next one's turn; 5,000 by default. */
  readonly healthyMs?: number;
  /** A unit that is not well after so long has failed; 300,000 by default. */
  readonly deadlineMs?: number;
  /** After so many units it waits to be promoted; 0 by default: it does not. */
  readonly canaries?: number;
  /** Give every unit its former file back when one fails; true by default. */
  readonly revert?: boolean;
}

/** How far a rolling update is. */
export interface RolloutInfo {
  readonly name: string;
  readonly phase: "running" | "paused" | "done" | "failed" | "reverting" | "reverted";
  readonly reason: string;
  readonly units: readonly {
    readonly name: string;
    /** Of a global unit, which gets the file machine by machine: there is one entry for each. */
    readonly machine?: string;
    /** It has the new file. */
    readonly updated: boolean;
  }[];
}

/** One version in the history of a template or unit. */
export interface RolloutRevision {
  /** Increases with each deployed version. A version that is deployed again gets a new number. */
  readonly revision: number;
  /** SHA-1 of `content`. */
  readonly hash: string;
  /** The state of its rollout; `done` for a version that was submitted without one. */
  readonly phase: RolloutInfo["phase"];
  /** The stored unit file with its pins. Deploy it to return to this version. */
  readonly content: string;
}
