import type { ServiceEvent } from "./protocol.js";
import type { PreparationEvent } from "./service-preparation.js";

/** Datagrams of sd_notify that may wait while a command is being started; more are dropped. */
const NOTIFY_QUEUE_MAX = 256;

/** An event that waits for a service's state machine. */
export interface QueuedEvent {
  readonly event: ServiceEvent | PreparationEvent;
  /** Returns false once the activation or preparation that sent the event has ended. */
  readonly isCurrent: (() => boolean) | undefined;
  readonly accepted: (() => void) | undefined;
}

/** Hands a service its events one at a time, in order. */
export class EventInbox {
  readonly #handle: (event: QueuedEvent["event"]) => Promise<void>;
  readonly #queue: QueuedEvent[] = [];
  /** The type of the event being handled, until its effect is visible in the service's state. */
  #handling: string | undefined;
  #notifyWaiting = 0;
  #working = false;
  #idle: Promise<void> = Promise.resolve();

  /** `handle` must not reject. */
  constructor(handle: (event: QueuedEvent["event"]) => Promise<void>) {
    this.#handle = handle;
  }

  /** Resolves once no event is being handled. */
  get idle(): Promise<void> {
    return this.#idle;
  }

  /** Whether such a request waits, or is being handled without a visible effect so far. */
  has(type: "start" | "stop"): boolean {
    return this.#handling === type || this.#queue.some(({ event }) => event.type === type);
  }

  /** Notes that the service's state shows the event being handled. */
  tookEffect(): void {
    this.#handling = undefined;
  }

  clear(): void {
    this.#queue.length = 0;
  }

  add(queued: QueuedEvent): void {
    if (queued.event.type === "notify") {
      if (this.#notifyWaiting >= NOTIFY_QUEUE_MAX) {
        closeSent(queued.event);
        return;
      }
      this.#notifyWaiting += 1;
    }
    this.#queue.push(queued);
    if (!this.#working) this.#idle = this.#work();
  }

  async #work(): Promise<void> {
    this.#working = true;
    for (let queued = this.#queue.shift(); queued; queued = this.#queue.shift()) {
      if (queued.event.type === "notify") this.#notifyWaiting -= 1;
      // Drop events from an earlier activation.
      if (queued.isCurrent?.() !== false) {
        this.#handling = queued.event.type;
        queued.accepted?.();
        await this.#handle(queued.event);
        this.#handling = undefined;
      }
      closeSent(queued.event);
    }
    this.#working = false;
  }
}

/** Closes a notification's descriptors that were not stored. This also answers BARRIER=1. */
function closeSent(event: QueuedEvent["event"]): void {
  if (event.type === "notify") for (const one of event.descriptors ?? []) one.close();
}
