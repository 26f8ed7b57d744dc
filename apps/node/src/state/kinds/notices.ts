import type { Announcement } from "@flotilla/client";
import * as v from "valibot";
import { fields, openCode } from "./kind.js";

const severity = v.picklist(["error", "warning"]);

const announcement = fields({
  code: openCode<Announcement["code"]>(),
  severity,
  where: v.string(),
  what: v.string(),
  hint: v.exactOptional(v.string()),
  /** Milliseconds since the epoch. */
  at: v.number(),
});

const acceptedFinding = fields({
  /** The finding's ID. */
  id: v.string(),
  /** A digest of the finding's severity and text. */
  digest: v.string(),
  author: v.string(),
  /** Milliseconds since the epoch. */
  at: v.number(),
});

/** Record kinds for announced events and accepted findings. */
export const NOTICE_KINDS = {
  /** By ID. See state/announcements.ts. */
  announcement: {
    folder: "announcements",
    schema: announcement,
    writer: "manager",
    followers: "managers",
  },
  /** By a digest of the finding's ID. Any machine may make a diagnosis. */
  acceptedFinding: {
    folder: "accepted-findings",
    schema: acceptedFinding,
    writer: "manager",
    followers: "all",
  },
} as const;
