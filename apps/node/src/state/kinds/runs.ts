import type { JobInputs } from "@flotilla/client";
import * as v from "valibot";
import { fields, openCode } from "./kind.js";

const DesiredSchema = v.picklist(["inactive", "loaded", "launched"]);
export type Desired = v.InferOutput<typeof DesiredSchema>;

/**
 * Who has started a run.
 *
 * - `command`: a request for the unit itself, such as `flotilla start` or `compose run`.
 * - `deploy`: a deployment, such as `compose up`, `compose start` or `flotilla deploy`.
 * - `rollback`: a rollback, or a failed deployment that brings earlier units back.
 * - `resume`: an operation that brings back a container which was running, such as a rollback with data.
 * - `direct`: a command that starts a container without its dependencies, such as `docker start`.
 * - `timer`: an elapse.
 * - `cluster`: a controller, such as the autoscaler.
 * - `unknown`: a release up to 0.7.0, which recorded no cause.
 */
export type RunCause =
  "command" | "deploy" | "rollback" | "resume" | "direct" | "timer" | "cluster" | "unknown";

/** How a run has ended. `stopped` is by request, and `interrupted` by the loss of its machine. */
type RunResult = "succeeded" | "failed" | "interrupted" | "stopped";

/** Times are milliseconds since the epoch. */
const PastRunSchema = fields({
  id: v.string(),
  cause: openCode<RunCause>(),
  /** No reboot, move or new file repeats it. */
  once: v.boolean(),
  /** By the clock of the manager that has launched it. Absent if the cause is unknown. */
  requestedAt: v.exactOptional(v.number()),
  /** The timer whose elapse has launched it. */
  timer: v.exactOptional(v.string()),
  machine: v.exactOptional(v.string()),
  /** By the clock of its machine, as is `endedAt`. */
  startedAt: v.exactOptional(v.number()),
  outcome: v.exactOptional(
    fields({
      result: openCode<RunResult>(),
      /** A signal counts as 128 plus its number. */
      exitCode: v.exactOptional(v.number()),
      endedAt: v.exactOptional(v.number()),
    }),
  ),
});

/** A run as a job's history has it. */
export type PastRun = v.InferOutput<typeof PastRunSchema>;

/** How a run has ended. */
export type Outcome = NonNullable<PastRun["outcome"]> & {
  /** Present if the unit has given up its place: see `holdsNothing`. */
  readonly as?: "job" | "container";
};

/** The part of a run that its machine reports. It is empty until the run has started. */
export interface Progress extends Pick<PastRun, "machine" | "startedAt"> {
  /** The hash of the file with which it has started. */
  readonly hash?: string;
  /** It is in progress, and must not start again if its machine goes down. */
  readonly endsWithMachine?: boolean;
  readonly outcome?: Outcome;
  readonly jobs?: StartedJobs;
}

/** One request to run a unit, with its cause, start and outcome. Read it through state/runs/run-record.ts. */
export interface Run extends Omit<PastRun, "outcome">, Progress {
  /** The files and the data that a job runs on. */
  readonly inputs?: JobInputs;
  /** The job has completed with an earlier file. */
  readonly hasEarlierResult?: boolean;
}

const StartedJobsSchema = v.record(
  v.string(),
  fields({
    /** The hash of the file with which the job has started. */
    hash: v.string(),
    /** It is in progress, and ends as it stands if its machine goes down. */
    isRunning: v.exactOptional(v.boolean()),
    /** Present unless the job has succeeded, or the unit has started without that. */
    exitCode: v.exactOptional(v.number()),
  }),
);

/** The jobs that a unit's start has run, by name. They do not run again when it resumes. A job also lists itself. */
export type StartedJobs = v.InferOutput<typeof StartedJobsSchema>;

/** A machine's report of a launch that has started there. */
export const RunReportSchema = fields({
  launch: v.string(),
  machine: v.exactOptional(v.string()),
  startedAt: v.exactOptional(v.number()),
  /** It is in progress, and must not start again if its machine goes down. */
  endsWithMachine: v.exactOptional(v.boolean()),
  /** Present once its command has ended permanently. A signal counts as 128 plus its number. */
  exit: v.exactOptional(
    fields({
      code: v.number(),
      failed: v.boolean(),
      at: v.exactOptional(v.number()),
      /** Its machine went down while it ran. */
      interrupted: v.exactOptional(v.boolean()),
    }),
  ),
  jobs: v.exactOptional(StartedJobsSchema),
});
export type RunReport = v.InferOutput<typeof RunReportSchema>;

const StoredRunSchema = fields({
  /** Who has started `run`, when, and on which local files. */
  origin: v.exactOptional(
    fields({
      run: v.string(),
      cause: openCode<RunCause>(),
      at: v.exactOptional(v.number()),
      files: v.exactOptional(v.string()),
    }),
  ),
  /** The launch of a Compose container or a timer's job that has exited successfully. */
  exited: v.exactOptional(v.string()),
  /** The run's progress. With either flag, the run has not started. */
  lastRun: v.exactOptional(
    fields({
      ...RunReportSchema.entries,
      isPlaceholder: v.exactOptional(v.boolean()),
      skipsWaits: v.exactOptional(v.boolean()),
    }),
  ),
  /** This run happens once. `timer` is present if an elapse has launched it. */
  timed: v.exactOptional(fields({ run: v.string(), timer: v.exactOptional(v.string()) })),
});

/** The fields of a desired record that hold its run. Only state/runs/stored-run.ts sees them. */
export type StoredRunFields = v.InferOutput<typeof StoredRunSchema>;

const schemas = {
  desired: fields({
    state: DesiredSchema,
    /** Changes each time that the unit is launched: see `launchOf`. */
    run: v.exactOptional(v.string()),
    ...(StoredRunSchema.entries as Record<never, never>),
    /** A pod's: changes with each request, also one that repeats the last. */
    request: v.exactOptional(v.string()),
    /** A pod's container's: the request of the pod that it has followed. See features/pods. */
    follows: v.exactOptional(v.string()),
    /** An automatic update of this project and revision has stopped this run: see `updateStopOf`. */
    updateStop: v.exactOptional(
      fields({ run: v.string(), project: v.string(), revision: v.number() }),
    ),
  }),
  /** The outcome of a completed job, which its machine writes: see state/runs/stored-run.ts. */
  finished: fields({
    launch: v.string(),
    machine: v.string(),
    /** Milliseconds since the epoch, by that machine's clock. */
    at: v.number(),
    startedAt: v.exactOptional(v.number()),
    /** A manager adds these afterwards: see state/runs/job-inputs.ts. */
    inputs: v.exactOptional(
      fields({
        files: v.exactOptional(v.string()),
        volumes: v.exactOptional(v.record(v.string(), v.string())),
        isRestored: v.exactOptional(v.boolean()),
      }),
    ),
  }),
  /** A job's latest runs that have ended, newest first. */
  pastRuns: fields({ runs: v.array(PastRunSchema) }),
  failure: fields({
    launch: v.string(),
    /** The number of consecutive times that a machine has given up on the unit. */
    count: v.number(),
    /** Milliseconds since the epoch, by the clock of the engine that led. */
    at: v.number(),
    /** The machine where the failed unit stays until its retry is due. */
    waitsOn: v.exactOptional(v.string()),
    /** The latest machine could not prepare the unit, so its program has not failed. */
    isUnprepared: v.exactOptional(v.boolean()),
    /** Machines that are excluded from retries for now. */
    on: v.array(v.string()),
  }),
  timer: fields({
    launch: v.string(),
    /** Milliseconds since the epoch, by the clock of the engine that led. */
    activatedAt: v.number(),
    elapsedAt: v.exactOptional(v.number()),
    /** The latest run of the unit that it starts. */
    job: v.exactOptional(
      fields({
        run: v.string(),
        /** Present unless the timer's own elapse has launched it. */
        startedAt: v.exactOptional(v.number()),
        /** By the clock of the unit's machine. Present only if the timer counts from it. */
        endedAt: v.exactOptional(v.number()),
      }),
    ),
  }),
};

/** Record kinds for what should run, and how it has ended. */
export const RUN_KINDS = {
  desired: {
    folder: "desired",
    schema: schemas.desired,
    writer: "manager",
    followers: "unit",
    replans: "unit",
  },
  finished: {
    folder: "finished",
    schema: schemas.finished,
    writer: "host",
    followers: "unit",
    replans: "unit",
  },
  pastRuns: {
    folder: "past-runs",
    schema: schemas.pastRuns,
    writer: "manager",
    followers: "managers",
  },
  failure: {
    folder: "failures",
    schema: schemas.failure,
    writer: "manager",
    followers: "unit",
    replans: "unit",
  },
  timer: { folder: "timers", schema: schemas.timer, writer: "manager", followers: "unit" },
} as const;
