import * as v from "valibot";
import { fields } from "./kind.js";

const DesiredSchema = v.picklist(["inactive", "loaded", "launched"]);
export type Desired = v.InferOutput<typeof DesiredSchema>;

/** A launch of a timer's job, or of a container of `compose` or `run`, that has started on a machine. */
export const RunSchema = fields({
  launch: v.string(),
  /** Present once its command has ended permanently. A signal counts as 128 plus its number. */
  exit: v.exactOptional(fields({ code: v.number(), failed: v.boolean() })),
  /** It is about to start without its WaitFor= conditions. The machine's report then replaces this record. */
  skipsWaits: v.exactOptional(v.boolean()),
});
export type Run = v.InferOutput<typeof RunSchema>;

const schemas = {
  desired: fields({
    state: DesiredSchema,
    /** Changes each time that the unit is launched: see `launchOf`. */
    run: v.exactOptional(v.string()),
    /** A pod's: changes with each request, also one that repeats the last. See `requestOf`. */
    request: v.exactOptional(v.string()),
    /** A pod's container's: the request of the pod that it has followed. See `followsPod`. */
    follows: v.exactOptional(v.string()),
    /** The launch of a Compose container or a timer's job that has exited successfully: see `runOf`. */
    exited: v.exactOptional(v.string()),
    /** The leader's copy of the latest `run` in the unit's state. It outlives the machine. */
    lastRun: v.exactOptional(RunSchema),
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
    /** A manager adds these afterwards: see state/runs/job-inputs.ts. */
    inputs: v.exactOptional(
      fields({
        files: v.exactOptional(v.string()),
        volumes: v.exactOptional(v.record(v.string(), v.string())),
        isRestored: v.exactOptional(v.boolean()),
      }),
    ),
  }),
  failure: fields({
    launch: v.string(),
    /** The number of consecutive times that a machine has given up on the unit. */
    count: v.number(),
    /** Milliseconds since the epoch, by the clock of the engine that led. */
    at: v.number(),
    /** The machine where the failed unit stays until its retry is due. */
    waitsOn: v.exactOptional(v.string()),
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
  failure: {
    folder: "failures",
    schema: schemas.failure,
    writer: "manager",
    followers: "unit",
    replans: "unit",
  },
  timer: { folder: "timers", schema: schemas.timer, writer: "manager", followers: "unit" },
} as const;
