import { type Message, type NodeId, RaftError } from "../../index.js";
import type { Member } from "../types.js";

/** A voter without a leader asks for votes at least once in two election timeouts. */
const ELECTION_TIMEOUTS = 3;

/** The inputs of {@link Silence}. */
export interface SilenceOptions {
  readonly id: NodeId;
  readonly electionTicks: number;
  /** The option `members`. */
  readonly configured: readonly Member[];
  /** The other members, with the addresses that the transport dials. */
  readonly peers: () => readonly Member[];
  readonly report: (error: RaftError, members: readonly Member[]) => void;
}

/** Finds the voters that a member without a leader does not hear from. */
export class Silence {
  readonly #options: SilenceOptions;
  /** The senders of this period's messages. Null while there is a leader. */
  #heard: Set<NodeId> | null = new Set();
  #ticks = 0;
  #silent: readonly Member[] = [];

  constructor(options: SilenceOptions) {
    this.#options = options;
  }

  /** The voters that sent nothing in the last period. */
  get ids(): NodeId[] {
    return this.#silent.map(({ id }) => id);
  }

  /** Names the silent voters for an error message. Null if there are none. */
  get explanation(): string | null {
    if (this.#silent.length === 0) return null;
    const { id, configured } = this.#options;
    const names = this.#silent.map(
      ({ id, address }) => `member ${id}${address && ` at ${address}`}`,
    );
    const hasMoved = this.#silent.some((member) =>
      configured.some(({ id, address }) => id === member.id && address !== member.address),
    );
    const hint = hasMoved
      ? "these addresses come from the log, and the option members does not replace them; start a majority at them and call updateMember, or use forceNewCluster"
      : "check that they run and can be reached";
    return `there is no leader, and member ${id} hears nothing from ${names.join(", ")}; ${hint}`;
  }

  leaderChanged(isKnown: boolean): void {
    this.#heard = isKnown ? null : new Set();
    this.#ticks = 0;
    this.#silent = [];
  }

  received(messages: readonly Message[]): void {
    if (this.#heard === null) return;
    for (const { from } of messages) this.#heard.add(from);
  }

  tick(): void {
    const heard = this.#heard;
    if (heard === null) return;
    if (++this.#ticks < ELECTION_TIMEOUTS * this.#options.electionTicks) return;
    const before = this.explanation;
    this.#silent = this.#options.peers().filter(({ id, learner }) => !learner && !heard.has(id));
    this.#ticks = 0;
    heard.clear();
    const { explanation } = this;
    if (explanation === null || explanation === before) return;
    this.#options.report(new RaftError("unavailable", explanation), this.#silent);
  }
}
