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
 * - `timer`: an elapse.
 * - `cluster`: a controller, such as the autoscaler.
 * - `unknown`: a release up to 0.7.0, which recorded no cause.
 */
export type RunCause = "command" | "deploy" | "rollback" | "timer" | "cluster" | "unknown";

/** How a run has ended. `stopped` is by request, and `interrupted` by the loss of its machine. */
type RunResult = "succeeded" | "failed" | "interrupted" | "stopped";

/** Times are milliseconds since the epoch. */
const RunSchema = fields({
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

/** One request to run a unit, with its cause and outcome. Read it through state/runs/run-record.ts. */
export type Run = v.InferOutput<typeof RunSchema>;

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
  /** It is about to start without its WaitFor= conditions. The machine's report then replaces this record. */
  skipsWaits: v.exactOptional(v.boolean()),
});
export type RunReport = v.InferOutput<typeof RunReportSchema>;

/** The jobs that have completed for one launch of a unit. They do not run again when it resumes. */
export const CompletedJobsSchema = fields({
  launch: v.string(),
  /** The hash of the file with which each job has run, by its name. A job also lists itself. */
  jobs: v.record(v.string(), v.string()),
});
export type CompletedJobs = v.InferOutput<typeof CompletedJobsSchema>;

const schemas = {
  desired: fields({
    state: DesiredSchema,
    /** Changes each time that the unit is launched: see `launchOf`. */
    run: v.exactOptional(v.string()),
    /** Who has started `run`, and when. A manager of 0.7.0 leaves that of an earlier run in place. */
    origin: v.exactOptional(
      fields({ run: v.string(), cause: openCode<RunCause>(), at: v.number() }),
    ),
    /** A pod's: changes with each request, also one that repeats the last. See `requestOf`. */
    request: v.exactOptional(v.string()),
    /** A pod's container's: the request of the pod that it has followed. See `followsPod`. */
    follows: v.exactOptional(v.string()),
    /** The launch of a Compose container or a timer's job that has exited successfully: see `runOf`. */
    exited: v.exactOptional(v.string()),
    /** The leader's copy of the latest `run` in the unit's state. It outlives the machine. */
    lastRun: v.exactOptional(RunReportSchema),
    /** This run happens once. `timer` is present if an elapse has launched it: see `timedRunOf`. */
    timed: v.exactOptional(fields({ run: v.string(), timer: v.exactOptional(v.string()) })),
    /** An automatic update of this project and revision has stopped this run: see `updateStopOf`. */
    updateStop: v.exactOptional(
      fields({ run: v.string(), project: v.string(), revision: v.number() }),
    ),
  }),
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
  pastRuns: fields({ runs: v.array(RunSchema) }),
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
  completedJobs: {
    folder: "completed-jobs",
    schema: CompletedJobsSchema,
    writer: "manager",
    followers: "unit",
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
