import type { Finding } from "./doctor.js";

/** The format of a receiver's requests. A `heartbeat` gets no findings, only a regular GET. */
export type AlertType = "json" | "slack" | "ntfy" | "heartbeat";

/** A new receiver of alerts. */
export interface PutAlertReceiver {
  /** An `http` or `https` URL. It is stored encrypted, and no route returns it. */
  readonly url: string;
  readonly type: AlertType;
  /**
   * How long a finding must last before it is sent, or the time between heartbeats, in milliseconds.
   * From 1 s to 24 h; 60 s by default.
   */
  readonly delayMs?: number;
  /** The lowest severity that is sent; `warning` by default. */
  readonly severity?: Finding["severity"];
  /** Also announce each automatic image update that has succeeded. */
  readonly updates?: boolean;
}

/** A receiver of alerts, without its URL. */
export interface AlertReceiver {
  readonly name: string;
  readonly type: AlertType;
  readonly delayMs: number;
  readonly severity: Finding["severity"];
  /** It gets announcements of automatic image updates. */
  readonly updates?: boolean;
  /** The IDs of the findings that it was sent and that have not cleared. */
  readonly firing: readonly string[];
  /** The time of the last delivery, in milliseconds since the epoch. */
  readonly lastSentAt?: number;
  /** Why the last delivery failed. It is retried. */
  readonly error?: string;
}

/** A root cause in a message. */
export interface Alert {
  /** The finding's ID. A receiver may get an alert twice, and can match on this and `since`. */
  readonly id: string;
  /** `error` if the finding or one of its consequences is one. */
  readonly severity: Finding["severity"];
  readonly code: string;
  readonly where: string;
  /** The name to show in place of `where`, such as that of a Compose container. */
  readonly subject?: string;
  readonly what: string;
  readonly hint: string;
  /** When it was first seen, in milliseconds since the epoch. */
  readonly since: number;
  /** Up to ten of its consequences, each as `where: what`. */
  readonly consequences: readonly string[];
}

/** An event, which is sent once. */
export interface Announcement {
  /** It is sent again only if its sender dies just after the delivery. A receiver can match on this. */
  readonly id: string;
  readonly code:
    | "image-updated"
    | "volume-failed-over"
    | "release-failed"
    | "release-undone"
    | "data-restored"
    | "cluster-restored";
  readonly severity: Finding["severity"];
  readonly where: string;
  readonly what: string;
  readonly hint?: string;
  /** When it happened, in milliseconds since the epoch. */
  readonly at: number;
}

/** The body that a `json` receiver gets. */
export interface AlertMessage {
  /** The cluster's ID. */
  readonly cluster: string;
  /** The name of the machine that sent the message. */
  readonly machine: string;
  /** Present in the message of `flotilla alert test`. */
  readonly test?: boolean;
  readonly firing: readonly Alert[];
  readonly resolved: readonly Alert[];
  /** Absent if there are none. */
  readonly announcements?: readonly Announcement[];
}

/** Routes for alerts. */
export interface AlertRoutes {
  /** Lists the receivers of alerts, sorted by name. */
  "GET /flotilla/v1/alerts": { role: "read"; gives: AlertReceiver[] };
  /** Adds a receiver; 409 if the name is taken. */
  "PUT /flotilla/v1/alerts/:name": { role: "admin"; takes: PutAlertReceiver; gives: AlertReceiver };
  /** Removes a receiver and its URL. */
  "DELETE /flotilla/v1/alerts/:name": { role: "admin"; gives: null };
  /** Sends a test message from the responding machine. `error` is present if it was not accepted. */
  "POST /flotilla/v1/alerts/:name/test": { role: "admin"; gives: { error?: string } };
}
