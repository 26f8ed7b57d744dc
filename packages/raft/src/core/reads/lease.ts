/**
 * The fraction of an election timeout that a lease lasts, after a one-tick margin on each side. It
 * allows members' tick lengths to differ by 5%.
 */
const LEASE_SHARE = 0.9;

/**
 * A leader lease (Raft dissertation, section 6.4.1). A quorum promises not to elect another leader
 * for one election timeout after hearing from this one. Until then, reads need no heartbeat round.
 * The lease is measured in ticks from when the acknowledged round was sent.
 *
 * etcd assumes that any leader with `checkQuorum` holds a lease. That is unsafe even with perfect
 * clocks: the check covers a whole past election timeout, and a member keeps no promise if it
 * restarts, is told to campaign, or receives a leadership transfer from this leader.
 */
export class Lease {
  /** Ticks since this member became leader. */
  #now = 0;
  /** The tick at which the latest quorum-acknowledged round was sent. */
  #renewed = Number.NEGATIVE_INFINITY;
  #givenUp = false;

  get now(): number {
    return this.#now;
  }

  tick(): void {
    this.#now++;
  }

  /** Records that a quorum acknowledged a round sent at tick `sent`. */
  renew(sent: number): void {
    this.#renewed = Math.max(this.#renewed, sent);
  }

  /** Revokes the lease for this term, because a transfer target may take over at any time. */
  giveUp(): void {
    this.#givenUp = true;
  }

  /** True while no other leader can have been elected. */
  holds(electionTick: number): boolean {
    const elapsed = this.#now - this.#renewed;
    return !this.#givenUp && elapsed + 1 <= (electionTick - 1) * LEASE_SHARE;
  }
}
