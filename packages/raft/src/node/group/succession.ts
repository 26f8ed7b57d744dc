import { NONE, type NodeId, type RawNode, Role } from "../../index.js";

/**
 * Ticks before the first campaign, so that the other members also detect the failure, or a leader
 * that is still alive is heard.
 */
const FIRST_TICKS = 2;
/** Ticks between successors' campaigns: enough for an election and its first heartbeat. */
const NEXT_TICKS = 3;

/**
 * Fast failover: replaces a leader whose process is known to have exited, without waiting for an
 * election timeout.
 *
 * Each follower forgets the leader, so that it grants votes immediately. Voters campaign in ID
 * order to avoid split votes. They repeat until there is a leader, because members needed for a
 * majority may be restarting. A member that cannot win (its log is shorter, or others still hear
 * the leader) just loses its pre-vote, which changes nothing.
 */
export class Succession {
  readonly #id: NodeId;
  readonly #raw: RawNode;
  /** Ticks until this member campaigns, or 0 if no campaign is scheduled. */
  #ticks = 0;
  /** Ticks for all successors to campaign once. */
  #round = 0;

  constructor(id: NodeId, raw: RawNode) {
    this.#id = id;
    this.#raw = raw;
  }

  /** Called when a member's process has exited: nothing listens at its address. */
  ended(id: NodeId, voters: readonly NodeId[]): void {
    const { lead, role } = this.#raw.basicStatus();
    if (lead !== id || role !== Role.Follower) return;
    this.#raw.forgetLeader();
    const successors = voters.filter((voter) => voter !== id);
    const place = successors.indexOf(this.#id);
    this.#ticks = place < 0 ? 0 : FIRST_TICKS + place * NEXT_TICKS;
    this.#round = successors.length * NEXT_TICKS;
  }

  /** Call once per core tick. */
  tick(): void {
    if (this.#ticks === 0 || --this.#ticks > 0) return;
    const { lead, role } = this.#raw.basicStatus();
    if (lead !== NONE) return;
    this.#ticks = this.#round;
    // A candidate has won its pre-vote and is waiting for voters to persist their votes.
    if (role !== Role.Candidate) this.#raw.campaign();
  }
}
