import * as v from "valibot";
import { departureFollowers } from "../topics.js";
import { fields } from "./kind.js";

const schemas = {
  /** A machine that has registered at some time, by machine ID. It stays until the machine is removed. */
  roster: fields({
    name: v.string(),
    ip: v.string(),
    /** When the leading engine noticed that the machine's lease had ended, in milliseconds since the epoch. */
    downSince: v.exactOptional(v.number()),
  }),
  /** The machines that a unit has left, by unit name. */
  departure: fields({
    /** Newest first. */
    from: v.array(
      fields({
        machine: v.string(),
        /** A `DepartureCause`. Newer versions may add causes. */
        cause: v.string(),
        reason: v.string(),
        /** Milliseconds since the epoch. */
        at: v.number(),
      }),
    ),
  }),
  /** The needs of a project's kept revisions, by project. */
  retained: fields({
    /** The revisions' templates and units. The record applies while one of them exists. */
    units: v.array(v.string()),
    /** It applies even without units. Its key is then `PROJECT/CHECKPOINT`. */
    always: v.exactOptional(v.boolean()),
    /** `image:DIGEST`, `secret:NAME` and `config:NAME`. */
    references: v.array(v.string()),
  }),
};

/** Record kinds for what has happened to machines and units. Placement does not depend on them. */
export const HISTORY_KINDS = {
  roster: { folder: "roster", schema: schemas.roster, writer: "manager", followers: "machine" },
  departure: {
    folder: "departures",
    schema: schemas.departure,
    writer: "manager",
    followers: departureFollowers,
  },
  retained: {
    folder: "retained",
    schema: schemas.retained,
    writer: "manager",
    followers: "managers",
  },
} as const;
