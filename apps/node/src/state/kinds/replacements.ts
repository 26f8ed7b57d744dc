import * as v from "valibot";
import { machineTopic, observerTopics, withTemplate } from "../view/topics.js";
import { type Audience, type FollowedRecord, fields, openCode } from "./kind.js";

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

/** Record kinds for units that are replaced on purpose. See state/rollouts/replacements.ts. */
export const REPLACEMENT_KINDS = {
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
