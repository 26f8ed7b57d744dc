import type { Consequence, GitAccess, GitCommit, GitObstacle } from "@flotilla/client";
import * as v from "valibot";
import { fields, openCode } from "../../state/kinds/kind.js";

const optional = v.exactOptional;

const CommitSchema: v.GenericSchema<GitCommit> = fields({
  id: v.string(),
  subject: optional(v.string()),
  at: v.number(),
});

const ConsequenceSchema = fields({
  name: v.string(),
  code: v.string(),
  class: openCode<Consequence["class"]>(),
  message: v.string(),
  hint: optional(v.string()),
});

/** The stored form of an obstacle. */
export const ObstacleSchema: v.GenericSchema<GitObstacle> = fields({
  reason: v.string(),
  message: v.string(),
  hint: optional(v.string()),
  consequences: optional(v.array(ConsequenceSchema)),
});

const OutcomeSchema = fields({
  commit: v.string(),
  state: v.picklist(["current", "waiting", "failed"]),
  /** The digest of all that the project was loaded from. A commit with the same one has the same outcome. */
  inputs: optional(v.string()),
  obstacle: optional(ObstacleSchema),
});

const FollowSchema = fields({
  url: v.string(),
  branch: optional(v.string()),
  directory: v.string(),
  intervalMs: v.number(),
  access: openCode<GitAccess>(),
  ca: optional(v.string()),
  deployKey: optional(v.string()),
  /** The fingerprint that the host's key must have, and that key once a contact has shown it. */
  hostKey: optional(v.string()),
  knownHost: optional(v.string()),
  hasToken: v.boolean(),
  variables: v.array(v.string()),

  /** Counts the user's changes. Each one ends the poll or deployment in progress. */
  generation: v.number(),
  /** The store revision at which following began or resumed. A later manual deployment pauses it. */
  since: v.number(),
  paused: optional(ObstacleSchema),
  /** The services that users have stopped since then, and not started again. */
  stopped: optional(v.array(v.string())),
  /** The numbers of the last check that was requested, and of the last that a poll has answered. */
  asked: v.number(),
  answered: v.number(),
  unreachable: optional(fields({ obstacle: ObstacleSchema, at: v.number() })),

  newest: optional(CommitSchema),
  deployed: optional(CommitSchema),
  file: optional(v.string()),
  isFolder: optional(v.boolean()),
  /** A run has begun at this store revision, and has no outcome yet. A new leader repeats it. */
  running: optional(fields({ revision: v.number(), tries: v.number() })),
  /** The fetches that have failed since the last outcome, each after a successful poll. */
  failedFetches: optional(v.number()),
  outcome: optional(OutcomeSchema),
  accepted: optional(fields({ commit: v.string(), names: v.array(v.string()) })),
});

/** The settings and the state of a project that follows a branch. Its credentials are in `vault.ts`. */
export type FollowRecord = v.InferOutput<typeof FollowSchema>;

/** Record kinds for following Git. */
export const GIT_KINDS = {
  /** By project. */
  gitFollow: {
    folder: "git-follows",
    schema: FollowSchema,
    writer: "manager",
    followers: "managers",
  },
} as const;

declare module "../../state/records.js" {
  interface Kinds extends KindsOf<typeof GIT_KINDS> {}
}
