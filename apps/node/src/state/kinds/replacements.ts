import { isDeepStrictEqual } from "node:util";
import * as v from "valibot";
import { machineTopic, observerTopics, withTemplate } from "../view/topics.js";
import { type Audience, type FollowedRecord, fields, openCode, type WorkerWrite } from "./kind.js";

/**
 * Why a unit is replaced. A `move` is that of a drain, or one that spreads replicas. `replace` is a
 * request that gives a unit another file without a rollout. `restore` is a rollback with data.
 */
export type ReplacementCause =
  "update" | "replace" | "restore" | "restart" | "move" | "rebalance" | "volume-move" | "shutdown";

const replacement = fields({
  cause: openCode<ReplacementCause>(),
  /** A machine of 0.7.0 writes none, because it only switches. */
  phase: v.optional(v.picklist(["preparing", "ready", "refused", "switching"]), "switching"),
  /** The `startedAt` of the run that is replaced. Any other run is its successor. */
  startedAt: v.number(),

  /** The successor that an operation has asked for. A switch keeps it only if the unit moves. */
  next: v.exactOptional(
    fields({
      machine: v.string(),
      file: fields({ hash: v.string(), content: v.string() }),
      /** The longest time that the preparation may take. */
      limitMs: v.number(),
    }),
  ),
  /** Why the next machine has refused. The cause is `image` or `unprepared`. */
  problem: v.exactOptional(fields({ cause: v.string(), message: v.string() })),
  /** The messages of the machines that have refused the same move before. */
  refusedBy: v.exactOptional(v.record(v.string(), v.string())),

  // The old run's machine adds the other fields when it switches.

  /** The TCP ports on which the old run listens. */
  ports: v.exactOptional(v.array(v.number())),
  /** The names by which other containers reach it. */
  networks: v.exactOptional(v.array(fields({ name: v.string(), aliases: v.array(v.string()) }))),
  /** The pod whose address it has. */
  pod: v.exactOptional(v.string()),
  /** The unit runs on every machine, so only a run on the same machine succeeds it. */
  global: v.exactOptional(v.boolean()),
  /** The template of which an extra instance may serve meanwhile: the unit's own, or its pod's. */
  extraOf: v.exactOptional(v.string()),
  /** The unit keeps serving until the leader clears this. */
  awaitsExtra: v.exactOptional(v.boolean()),
});

type ReplacementRecord = v.InferOutput<typeof replacement>;

/** Both machines follow a replacement. The machines that observe the unit only follow its switch. */
function replacementFollowers({ name, value }: FollowedRecord<ReplacementRecord>): Audience {
  const [unit = "", machine = ""] = name.split("/");
  const machines = new Set([machine, value.next?.machine ?? machine]);
  const observers = value.phase === "switching" ? withTemplate(unit).flatMap(observerTopics) : [];
  return { topics: [...[...machines].map(machineTopic), ...observers] };
}

const request = fields({ machine: v.string(), digest: v.string() });

function requestFollowers({ value }: FollowedRecord<v.InferOutput<typeof request>>): Audience {
  return { topics: [machineTopic(value.machine)] };
}

/** The next file decides which secrets a machine gets, so no worker may choose it. */
function isSwitch({ record, stored }: WorkerWrite<ReplacementRecord>): boolean {
  const keepsNext = record.next === undefined || isDeepStrictEqual(record.next, stored?.next);
  return record.phase === "switching" && keepsNext;
}

/** The next machine changes only the phase, and adds its problem. */
function isAnswer({ record, stored }: WorkerWrite<ReplacementRecord>, machine: string): boolean {
  if (stored?.phase !== "preparing" || stored.next?.machine !== machine) return false;
  if (record.phase !== "ready" && record.phase !== "refused") return false;
  const { problem: _problem, ...answered } = record;
  return isDeepStrictEqual({ ...answered, phase: stored.phase }, stored);
}

/** Record kinds for units that are replaced on purpose. See state/rollouts/replacements.ts. */
export const REPLACEMENT_KINDS = {
  /** By `UNIT/MACHINE`, with the machine of the old run. It has no lease, so it outlasts a shutdown. */
  replacement: {
    folder: "replacements",
    schema: replacement,
    writer: "machine",
    mayWrite: isSwitch,
    mayAnswer: isAnswer,
    followers: replacementFollowers,
    replans: "unit",
  },
  /** By the name of a replacement: its successor, as a manager has asked for it. See `isRequested`. */
  replacementRequest: {
    folder: "replacement-requests",
    schema: request,
    writer: "manager",
    followers: requestFollowers,
  },
  /** By template: the instance that serves while others are replaced, and the run that marks it. */
  extraInstance: {
    folder: "extra-instances",
    schema: fields({ unit: v.string(), run: v.string() }),
    writer: "manager",
    followers: "managers",
  },
} as const;
