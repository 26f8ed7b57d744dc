import { isDeepStrictEqual } from "node:util";
import * as v from "valibot";
import { machineTopic, observerTopics, withTemplate } from "../view/topics.js";
import { type Audience, type FollowedRecord, fields, openCode, type WorkerWrite } from "./kind.js";

/** Why a unit is replaced. Drains, rebalancing and volume moves are all a `move`. */
export type ReplacementCause = "update" | "restart" | "move" | "shutdown";

const replacement = fields({
  cause: openCode<ReplacementCause>(),
  /** The `startedAt` of the run that is replaced. Any other run is its successor. */
  startedAt: v.number(),
  /** The TCP ports on which that run listens. */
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

/** Every machine that runs or observes the unit follows its replacement. */
function replacementFollowers({ name }: FollowedRecord<unknown>): Audience {
  const [unit = "", machine = ""] = name.split("/");
  return { topics: [machineTopic(machine), ...withTemplate(unit).flatMap(observerTopics)] };
}

/**
 * The operation that asks for a successor. A `move` is that of a drain, or one that spreads replicas.
 * `replace` is a request that gives a unit another file without a rollout.
 */
export type SuccessorCause =
  "update" | "replace" | "move" | "rebalance" | "volume-move" | "shutdown";

const successor = fields({
  cause: openCode<SuccessorCause>(),
  /** The machine of the run that keeps serving meanwhile. */
  from: v.string(),
  /** The file with which the successor will start. */
  file: fields({ hash: v.string(), content: v.string() }),
  /** The longest time that the preparation may take. */
  limitMs: v.number(),
  phase: v.picklist(["preparing", "ready", "refused"]),
  /** Why it is refused. The cause is `image` or `unprepared`. */
  problem: v.exactOptional(fields({ cause: v.string(), message: v.string() })),
});

type SuccessorRecord = v.InferOutput<typeof successor>;

/** The next machine prepares the successor, and the old one waits for that in a shutdown. */
function successorFollowers({ name, value }: FollowedRecord<SuccessorRecord>): Audience {
  const [, machine = ""] = name.split("/");
  return { topics: [machineTopic(machine), machineTopic(value.from)] };
}

/** A worker only answers. The file decides which secrets it gets, so it must not choose one. */
function isAnswer({ record, stored }: WorkerWrite<SuccessorRecord>): boolean {
  if (stored?.phase !== "preparing") return false;
  const { problem: _problem, ...answered } = record;
  return isDeepStrictEqual({ ...answered, phase: stored.phase }, stored);
}

/** Record kinds for units that are replaced on purpose. See state/rollouts/replacements.ts. */
export const REPLACEMENT_KINDS = {
  /** By `UNIT/MACHINE`, with the next machine. It is the first phase: see state/rollouts/successors.ts. */
  successor: {
    folder: "successors",
    schema: successor,
    writer: "machine",
    mayWrite: isAnswer,
    followers: successorFollowers,
    replans: "unit",
  },
  /** By `UNIT/MACHINE`, with the machine of the old run. It has no lease, so it outlasts a shutdown. */
  replacement: {
    folder: "replacements",
    schema: replacement,
    writer: "machine",
    followers: replacementFollowers,
  },
  /** By template: the instance that serves while others restart or move, and the run that marks it. */
  extraInstance: {
    folder: "extra-instances",
    schema: fields({ unit: v.string(), run: v.string() }),
    writer: "manager",
    followers: "managers",
  },
} as const;
