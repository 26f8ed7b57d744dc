/**
 * The current run of a unit: the one answer to "does it run, and why not?". `launch` is an opaque ID
 * that changes with the unit's file and with each request to start it.
 */
export type UnitRun =
  /** The cluster has no such unit, or the node cannot read a record that has the answer. */
  | { readonly type: "unknown" }
  /** It has never been launched. */
  | { readonly type: "created" }
  /** It is launched, and waits for a machine, for other units or for its start. */
  | { readonly type: "waiting"; readonly launch: string }
  /** A machine has started it. That includes its preparation and the delay before a restart. */
  | { readonly type: "running"; readonly launch: string }
  | StoppedRun
  | SucceededRun
  | FailedRun;

/** A run that has ended without a result. */
export interface StoppedRun {
  readonly type: "stopped";
  /**
   * A command, an automatic update, or its machine. In the last case it is still launched: it stopped
   * with a dependency, or its program exited and is not meant to complete any work.
   */
  readonly by: "request" | "update" | "machine";
  /** No machine reports it as up. */
  readonly isConfirmed: boolean;
}

/** A run whose program has exited successfully. */
export type SucceededRun =
  /** A batch job has completed on `machine`. `at` is in milliseconds since the epoch. */
  | {
      readonly type: "succeeded";
      readonly launch: string;
      readonly as: "job";
      readonly machine: string;
      readonly at: number;
      /** Absent unless a deployment has awaited it, or a restore has replaced its data. */
      readonly inputs?: JobInputs;
    }
  /**
   * `container`: a container or a timer's job has exited, and only another launch starts it again.
   * `command`: likewise, but it is a one-off or part of a pod, and keeps its place.
   * `local`: it runs again wherever it is placed.
   */
  | {
      readonly type: "succeeded";
      readonly launch: string;
      readonly as: "container" | "command" | "local";
    };

/** The files and the data that a job has completed for. The next `up` runs it again if either differs. */
export interface JobInputs {
  /** The client's digest of the local files that it mounts in place. */
  readonly files?: string;
  /** An ID of the data in each of its volumes, and in those of the services that it waits for. */
  readonly volumes?: Readonly<Record<string, string>>;
  /** Some of that data has been restored since. */
  readonly isRestored?: boolean;
}

/** A run that has failed, or could not start. */
export interface FailedRun {
  readonly type: "failed";
  readonly launch: string;
  /** `never`: the failure is recorded. `if-moved`: only its machine knows. `soon`: it is being retried. */
  readonly repeats: "never" | "if-moved" | "soon";
  /** Its machine went down during the run. Another machine may report that result. */
  readonly isInterrupted?: boolean;
}

/** One run of a job. Times are milliseconds since the epoch. */
export interface JobRun {
  /**
   * What has started it. `command` is a request such as `start` or `restart`, and `direct` one that leaves
   * its dependencies out. `resume` brings back a run that was in progress, and `cluster` is a controller.
   * Releases up to 0.7.0 recorded no cause.
   */
  readonly cause:
    | "command"
    | "deploy"
    | "rollback"
    | "resume"
    | "direct"
    | "timer"
    | "cluster"
    | "unknown";
  /** `stopped` is by request, and `interrupted` by the loss of its machine. */
  readonly status: "waiting" | "running" | "succeeded" | "failed" | "interrupted" | "stopped";
  /** Why the latest run is waiting, or could not start. */
  readonly reason?: string;
  readonly requestedAt?: number;
  /** The ID of its machine. `startedAt` and `endedAt` are by that machine's clock. */
  readonly machine?: string;
  readonly startedAt?: number;
  readonly endedAt?: number;
  /** A signal counts as 128 plus its number. */
  readonly exitCode?: number;
}

/** A job with its recent runs. */
export interface JobRuns {
  readonly unit: string;
  /** Present if it is part of a Compose project or of a folder. */
  readonly compose?: { readonly project: string; readonly service: string };
  /** When a timer starts it next, in milliseconds since the epoch. */
  readonly nextAt?: number;
  /** Newest first. */
  readonly runs: readonly JobRun[];
}

/** Selects jobs. Default: all. */
export interface RunsQuery {
  /** Only the jobs of this project or folder. */
  readonly project?: string;
  /** Only this job, the instances of this template, or the job that this timer starts. */
  readonly unit?: string;
}
