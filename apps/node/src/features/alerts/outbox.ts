import type { Announcement, Finding } from "@flotilla/client";
import { messageOf } from "@flotilla/internal";
import type { DeliveryState, Receiver } from "./records.js";
import { type Changes, changesOf, delivered, track } from "./tracking.js";

/** The pause after a failed delivery doubles from the first to the longest. */
const RETRY_MS = { first: 2_000, max: 300_000 };
/** The number of announcements in one message. Further ones follow in the next. */
const ANNOUNCEMENTS_MAX = 10;

/** Follows the findings for one receiver, and sends it the changes until it accepts them. */
export class Outbox {
  /** An outbox that is created from this continues the work. */
  state: DeliveryState;
  readonly #receiver: Receiver;
  readonly #send: (changes: Changes) => Promise<void>;
  #failures = 0;
  #failedAt = 0;

  constructor(
    receiver: Receiver,
    state: DeliveryState | undefined,
    send: (changes: Changes) => Promise<void>,
  ) {
    this.#receiver = receiver;
    this.state = state ?? { tracked: [] };
    this.#send = send;
  }

  /**
   * Takes the findings of one diagnosis and the present announcements, and sends at most one request.
   * Calls must not overlap.
   */
  async update(
    findings: readonly Finding[],
    now: number,
    present: readonly Announcement[] = [],
  ): Promise<void> {
    const receiver = this.#receiver;
    const isHeartbeat = receiver.type === "heartbeat";
    const tracked = isHeartbeat ? [] : track(this.state.tracked, findings, receiver, now);
    this.state = { ...this.state, tracked };

    const wasSent = ({ id }: Announcement): boolean => this.state.announced?.includes(id) === true;
    const wanted = present.filter((each) => isWanted(each, receiver));
    const announcements = wanted.filter((each) => !wasSent(each)).slice(0, ANNOUNCEMENTS_MAX);
    const announced = [...wanted.filter(wasSent), ...announcements].map(({ id }) => id);
    const changes = {
      ...changesOf(tracked, receiver, now),
      ...(announcements.length > 0 && { announcements }),
    };

    // The clock may have been set back.
    const hasPassed = (ms: number, since = 0): boolean => Math.abs(now - since) >= ms;
    const isDue = isHeartbeat
      ? hasPassed(receiver.delayMs, this.state.lastSentAt)
      : changes.firing.length + changes.resolved.length + announcements.length > 0;
    const pauseMs = Math.min(RETRY_MS.max, RETRY_MS.first * 2 ** (this.#failures - 1));
    if (!isDue || (this.#failures > 0 && !hasPassed(pauseMs, this.#failedAt))) return;
    try {
      await this.#send(changes);
      const { error: _, ...rest } = this.state;
      this.state = {
        ...rest,
        tracked: delivered(tracked, changes),
        lastSentAt: now,
        ...(announced.length > 0 && { announced }),
      };
      this.#failures = 0;
    } catch (error) {
      this.state = { ...this.state, error: messageOf(error) };
      this.#failures++;
      this.#failedAt = now;
    }
  }
}

function isWanted({ code, severity }: Announcement, receiver: Receiver): boolean {
  if (receiver.type === "heartbeat") return false;
  if (code === "image-updated") return receiver.announcesSince !== undefined;
  return severity === "error" || receiver.severity === "warning";
}
