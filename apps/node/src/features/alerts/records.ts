import * as v from "valibot";
import { fields } from "../../state/kinds/kind.js";

const severity = v.picklist(["error", "warning"]);

const receiver = fields({
  type: v.picklist(["json", "slack", "ntfy", "heartbeat"]),
  delayMs: v.number(),
  severity,
  /** Present if it also hears of automatic updates: when it was added, in milliseconds since the epoch. */
  announcesSince: v.exactOptional(v.number()),
});

const tracked = fields({
  /** The finding as it was when it was first seen, or when it last became due. */
  alert: fields({
    id: v.string(),
    severity,
    code: v.string(),
    where: v.string(),
    subject: v.exactOptional(v.string()),
    what: v.string(),
    hint: v.string(),
    since: v.number(),
    consequences: v.pipe(v.array(v.string()), v.readonly()),
  }),
  /** `due` has lasted long enough, and the receiver has not accepted it yet. */
  phase: v.picklist(["pending", "due", "sent"]),
  /** When a check first missed it. */
  goneAt: v.exactOptional(v.number()),
});

const state = fields({
  tracked: v.array(tracked),
  /** The IDs of the present announcements that it was sent. */
  announced: v.exactOptional(v.array(v.string())),
  lastSentAt: v.exactOptional(v.number()),
  error: v.exactOptional(v.string()),
});

/** A receiver's settings. */
export type Receiver = v.InferOutput<typeof receiver>;
/** A root cause that is followed for one receiver. */
export type Tracked = v.InferOutput<typeof tracked>;
/** What a receiver has been sent, and what it is still owed. */
export type DeliveryState = v.InferOutput<typeof state>;

/** Record kinds for alerts, by the receiver's name. The encrypted URLs are under the private prefix. */
export const ALERT_KINDS = {
  alertReceiver: {
    folder: "alert-receivers",
    schema: receiver,
    writer: "manager",
    followers: "managers",
  },
  alertState: { folder: "alert-states", schema: state, writer: "manager", followers: "managers" },
} as const;

declare module "../../state/records.js" {
  interface Kinds extends KindsOf<typeof ALERT_KINDS> {}
}
