import * as v from "valibot";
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
};

/** Record kinds for what has happened to machines and units. Placement does not depend on them. */
export const HISTORY_KINDS = {
  roster: { folder: "roster", schema: schemas.roster, writer: "manager" },
  departure: { folder: "departures", schema: schemas.departure, writer: "manager" },
} as const;
