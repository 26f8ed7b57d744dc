import type { FailureCause, Readiness, RefusalCause } from "@flotilla/client";
import * as v from "valibot";
import { stateFollowers } from "../view/topics.js";
import { fields, openCode, WarningSchema } from "./kind.js";
import { RunReportSchema } from "./runs.js";

export type { FailureCause, Readiness };

const schemas = {
  state: fields({
    hash: v.string(),
    /**
     * Whether the machine has started the unit, whatever the outcome, rather than only loaded it.
     */
    launched: v.boolean(),
    /** The machine's verdict, by its own clock. Read it through state/readiness.ts. */
    readiness: v.exactOptional(openCode<Readiness>()),
    /** Present if `readiness` is `failed`. */
    problem: v.exactOptional(
      fields({
        cause: openCode<FailureCause>(),
        /** Describes the cause for people. */
        reason: v.exactOptional(v.string()),
        /** For a pod: the container that has the problem. */
        unit: v.exactOptional(v.string()),
        /** It is between two crashes of a loop, and takes requests. */
        serves: v.exactOptional(v.boolean()),
      }),
    ),
    /** Present from an exit that is followed by a restart until it is `stable`. Part of the verdict. */
    recovery: v.exactOptional(openCode<"begun" | "repeated">()),
    load: v.string(),
    active: v.string(),
    sub: v.string(),
    mainPid: v.number(),
    restarts: v.number(),
    changedAt: v.number(),
    /** When its last run began there, also by a restart or a dependency. */
    startedAt: v.exactOptional(v.number()),
    /** Present if the unit has health checks. */
    health: v.exactOptional(v.picklist(["starting", "healthy", "unready", "unhealthy"])),
    /** A container's consecutive failed health checks, if they are few: see `publishedStreak`. */
    failingStreak: v.exactOptional(v.number()),
    /** It is about to be stopped, so proxies must send it no more requests. */
    leaving: v.exactOptional(v.boolean()),
    /** It replaces a run that listened on TCP ports, and does not listen yet. */
    awaitsPorts: v.exactOptional(v.boolean()),
    /** Present for a while if its latest replacement has refused clients: see `Outages`. */
    outage: v.exactOptional(
      fields({
        /** The `startedAt` of the run that was replaced. */
        run: v.number(),
        /** The revision of the machine's view at the last change of these fields. */
        revision: v.number(),
        /** The total of the periods that are over. */
        refusedMs: v.number(),
        /** The start of the present period, in milliseconds since the epoch. */
        refusingSince: v.exactOptional(v.number()),
        cause: openCode<RefusalCause>(),
      }),
    ),
    /**
     * The machine has given up on the unit: it failed although Restart= wants it to run, or keeps
     * turning unhealthy.
     */
    gaveUp: v.exactOptional(v.boolean()),
    /** Its container cannot be prepared there, for a reason that another machine may not have. */
    unprepared: v.exactOptional(v.boolean()),
    /** The launch that has ended on this machine, whatever the outcome. */
    ended: v.exactOptional(v.string()),
    /** The machine's durable record of this launch, if it keeps one: see `RunLog`. */
    run: v.exactOptional(RunReportSchema),
    /** What Docker's API shows of a container. Times are milliseconds since the epoch. */
    container: v.exactOptional(
      fields({
        loadedAt: v.number(),
        /** The latest start of its program, and the address that it had. */
        startedAt: v.exactOptional(v.number()),
        address: v.exactOptional(v.string()),
        /** Its latest exit. A signal counts as 128 plus its number. */
        exitCode: v.exactOptional(v.number()),
        finishedAt: v.exactOptional(v.number()),
        /** The latest OOM kill of one of its processes, or 0 if there was none. */
        oomKilledAt: v.exactOptional(v.number()),
      }),
    ),
    /** Present after consecutive crashes, until it has been up for `settleMs`: see `CrashStreaks`. */
    crashes: v.exactOptional(fields({ count: v.number(), settleMs: v.number() })),
    /** It is down after an attempt that has failed before its program began. */
    notExecuted: v.exactOptional(v.boolean()),
    /** The container has a process, but its program has not started yet. */
    settingUp: v.exactOptional(v.boolean()),
    /** Describes the running container's failed `post_start` command. It is also one of the warnings. */
    hookFailure: v.exactOptional(v.string()),
    /** The result of a failed start job: `dependency`, `canceled`, … */
    notStarted: v.exactOptional(v.string()),
    /** The launch has ended with a stop on that machine, as for a dependency, and not by itself. */
    wasStopped: v.exactOptional(v.boolean()),
    /** The unit has completed there and is inactive again. Its dependents treat it as active. */
    done: v.exactOptional(v.boolean()),
    /** Progress of the preparation phase, such as an image pull, or the wait for a first health check. */
    progress: v.exactOptional(v.string()),
    /** The runtime's warnings about the running container. Each may end in `; hint: …`. */
    warnings: v.exactOptional(v.array(WarningSchema)),
  }),
};

/** Record kinds for what machines report about their units. */
export const UNIT_STATE_KINDS = {
  state: { folder: "states", schema: schemas.state, writer: "machine", followers: stateFollowers },
} as const;
