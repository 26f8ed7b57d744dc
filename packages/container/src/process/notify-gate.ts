import type { Sandbox, SentDescriptor } from "../runtime.js";
import { parseNotify } from "./notify.js";
import { PacedQueue } from "./paced-queue.js";
import type { Pacer } from "./pacer.js";

/** Messages of a sandbox that may be unread. Beyond that the helper lets the sender block. */
export const NOTIFY_WINDOW = 256;

/**
 * Only a helper without the feature `notify-credit` sends this many. Further messages that only
 * set the status text are dropped, and from twice as many on all are.
 */
export const NOTIFY_BACKLOG_MAX = 2048;

/** A supervisor handles a message asynchronously, so its cost is an estimate. */
const MESSAGE_MS = 0.25;

const ONLY_STATUS = /^STATUS=.*\n?$/;

interface Message {
  readonly text: string;
  readonly pid: number;
  readonly descriptors: readonly SentDescriptor[];
}

/** Hands sd_notify messages to their reader in paced steps, and gives the helper credit for them. */
export class NotifyGate {
  reader: Sandbox["onNotify"];
  readonly #grant: (messages: number) => void;
  readonly #queue: PacedQueue<Message>;
  #read = 0;

  constructor(pacer: Pacer, grant: (messages: number) => void) {
    this.#grant = grant;
    const deliver = (message: Message): unknown => this.#deliver(message);
    this.#queue = new PacedQueue({ pacer, minimumMs: MESSAGE_MS, deliver });
  }

  push(pid: number, data: Buffer, descriptors: readonly SentDescriptor[]): void {
    const text = data.toString();
    const { length } = this.#queue.items;
    const isDropped =
      length >= NOTIFY_BACKLOG_MAX && (length >= 2 * NOTIFY_BACKLOG_MAX || ONLY_STATUS.test(text));
    if (isDropped) for (const one of descriptors) one.close();
    else this.#queue.push({ text, pid, descriptors });
  }

  /** Resolves when the messages so far have been read. Undefined if they have. */
  delivered(): Promise<void> | undefined {
    return this.#queue.delivered();
  }

  /** Gives a helper that has just made or resumed the sandbox its first credit. */
  open(): void {
    this.#read = -this.#queue.items.length;
    this.#grant(NOTIFY_WINDOW);
  }

  #deliver({ text, pid, descriptors }: Message): unknown {
    if (++this.#read >= NOTIFY_WINDOW / 4) {
      this.#grant(this.#read);
      this.#read = 0;
    }
    if (this.reader) return this.reader(parseNotify(text), pid, descriptors);
    for (const one of descriptors) one.close();
    return undefined;
  }
}
