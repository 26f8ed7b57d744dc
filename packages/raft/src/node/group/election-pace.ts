import { type Message, MessageType, type NodeId } from "../../index.js";

/** The election timeout is at least this many times the longest recent delay. */
const HEADROOM = 2;
/** A stretch halves within this many configured election timeouts. */
const HALF_LIFE_ELECTIONS = 20;

/**
 * Slows the election timer while this member or its peers are slow, as Lifeguard does for gossip. An
 * election cannot cure an overload, and fails every request in progress. Safety does not depend on the
 * timer, because the group confirms each read with a quorum.
 */
export class ElectionPace {
  readonly #electionMs: number;
  readonly #stretchMax: number;
  /** When each peer's last heartbeat, or response to one, arrived in {@link #term}. */
  readonly #heardAt = new Map<NodeId, number>();
  #term = 0;
  #peak = { stretch: 1, at: 0 };
  /** The fraction of a tick that the election timer is owed. */
  #owed = 0;

  constructor(electionMs: number, stretchMax: number) {
    this.#electionMs = electionMs;
    this.#stretchMax = stretchMax;
  }

  received(messages: readonly Message[], now: number): void {
    for (const { type, from, term } of messages) {
      if (type !== MessageType.Heartbeat && type !== MessageType.HeartbeatResp) continue;
      if (term !== this.#term) this.#heardAt.clear();
      this.#term = term;

      this.#noteDelay(now - (this.#heardAt.get(from) ?? now), now);
      this.#heardAt.set(from, now);
    }
  }

  /** Notes how late a tick has fired. Returns whether it advances the election timer. */
  tick(lateMs: number, now: number): boolean {
    this.#noteDelay(lateMs, now);
    this.#owed += 1 / this.#stretchAt(now);
    if (this.#owed < 1) return false;

    this.#owed--;
    return true;
  }

  /** One delay at most doubles the timeout, because it may be a partition that is over. */
  #noteDelay(ms: number, now: number): void {
    const present = this.#stretchAt(now);
    const stretch = Math.min((HEADROOM * ms) / this.#electionMs, 2 * present, this.#stretchMax);
    if (stretch > present) this.#peak = { stretch, at: now };
  }

  #stretchAt(now: number): number {
    const halvings = Math.max(0, now - this.#peak.at) / (HALF_LIFE_ELECTIONS * this.#electionMs);
    return Math.max(1, this.#peak.stretch / 2 ** halvings);
  }
}
