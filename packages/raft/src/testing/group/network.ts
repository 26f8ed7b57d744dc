import type { Message, NodeId } from "../../core/types.js";
import { MessageType } from "../../core/types.js";
import type { EventQueue } from "../event-queue.js";
import type { Random } from "../random.js";

/** How a simulated network treats a message. Probabilities are in [0, 1], times virtual milliseconds. */
export interface NetworkFaults {
  readonly drop: number;
  readonly duplicate: number;
  /** The delay is between `minDelay` and `maxDelay`. Different delays reorder messages. */
  readonly minDelay: number;
  readonly maxDelay: number;
  /** Probability that a message takes up to 100 times as long. */
  readonly stall: number;
}

/** A network that loses nothing and is quick. */
export const QUIET_NETWORK: NetworkFaults = {
  drop: 0,
  duplicate: 0,
  minDelay: 1,
  maxDelay: 5,
  stall: 0,
};

/** The network's callbacks. `wire` is the value passed to `send`. */
export interface NetworkHandlers<Wire> {
  deliver(message: Message, wire: Wire): void;
  lost(message: Message): void;
  /** Reports whether a snapshot was delivered. */
  snapshotSent(from: NodeId, to: NodeId, ok: boolean): void;
  unreachable(from: NodeId, to: NodeId): void;
}

/**
 * A simulated network that drops, duplicates, delays and reorders messages, and has partitions and
 * clogged links.
 */
export class SimulatedNetwork<Wire> {
  readonly #queue: EventQueue;
  readonly #random: Random;
  readonly #handlers: NetworkHandlers<Wire>;
  #faults: NetworkFaults;
  readonly #cuts = new Set<number>();
  /** Per clogged link, the time until which its messages are held back. */
  readonly #clogs = new Map<number, number>();
  /** Counts of messages sent and lost. */
  sent = 0;
  lost = 0;

  constructor(
    queue: EventQueue,
    random: Random,
    faults: NetworkFaults,
    handlers: NetworkHandlers<Wire>,
  ) {
    this.#queue = queue;
    this.#random = random;
    this.#faults = faults;
    this.#handlers = handlers;
  }

  /** Cuts the link from one member to another, in that direction only. */
  cut(from: NodeId, to: NodeId): void {
    this.#cuts.add(link(from, to));
  }

  /** Cuts both ways between every member of one group and every member of the other. */
  partition(left: readonly NodeId[], right: readonly NodeId[]): void {
    for (const a of left) {
      for (const b of right) {
        this.cut(a, b);
        this.cut(b, a);
      }
    }
  }

  /** Holds back messages from one member to another for the next `ms` milliseconds. */
  clog(from: NodeId, to: NodeId, ms: number): void {
    this.#clogs.set(link(from, to), this.#queue.now + ms);
  }

  /** Undoes every cut. */
  heal(): void {
    this.#cuts.clear();
  }

  setFaults(faults: NetworkFaults): void {
    this.#faults = faults;
  }

  send(message: Message, wire: Wire): void {
    const random = this.#random;
    this.sent++;
    if (this.#isCut(message) || random.chance(this.#faults.drop)) {
      this.#lose(message);
      return;
    }
    this.#carry(message, wire);
    // The core does not deduplicate proposals, so a duplicate would be applied twice.
    if (message.type === MessageType.Prop) return;
    if (random.chance(this.#faults.duplicate)) this.#carry(message, wire);
  }

  #isCut({ from, to }: Message): boolean {
    return this.#cuts.size > 0 && this.#cuts.has(link(from, to));
  }

  #lose(message: Message): void {
    this.lost++;
    const { type, from, to } = message;
    this.#handlers.lost(message);
    // A lost snapshot is always reported to the sender, other losses only sometimes.
    if (type === MessageType.Snap) {
      this.#queue.schedule(this.#delay(), () => this.#handlers.snapshotSent(from, to, false));
    } else if (this.#random.chance(0.1)) {
      this.#queue.schedule(this.#delay(), () => this.#handlers.unreachable(from, to));
    }
  }

  #carry(message: Message, wire: Wire): void {
    this.#queue.schedule(this.#delay() + this.#clogged(message), () => {
      if (this.#isCut(message)) {
        this.#lose(message);
        return;
      }
      this.#handlers.deliver(message, wire);
      if (message.type === MessageType.Snap) {
        this.#handlers.snapshotSent(message.from, message.to, true);
      }
    });
  }

  #clogged({ from, to }: Message): number {
    if (this.#clogs.size === 0) return 0;
    return Math.max(0, (this.#clogs.get(link(from, to)) ?? 0) - this.#queue.now);
  }

  #delay(): number {
    const { minDelay, maxDelay, stall } = this.#faults;
    const delay = this.#random.between(minDelay, maxDelay);
    return this.#random.chance(stall) ? delay * this.#random.between(2, 100) : delay;
  }
}

/** Packs a directed link into one number. Simulated member IDs are small. */
function link(from: NodeId, to: NodeId): number {
  return from * 65_536 + to;
}
