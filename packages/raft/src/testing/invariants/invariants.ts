import type { BasicStatus } from "../../core/status.js";
import {
  type Entry,
  type HardState,
  type Message,
  MessageType,
  type NodeId,
  Role,
  type Snapshot,
} from "../../core/types.js";
import { CommittedLog } from "./committed-log.js";
import { KnownEntries } from "./known-entries.js";
import { violated } from "./violation.js";
import { durableTerm, sameEntry, type Watched } from "./watched.js";

const NOTHING_DURABLE: HardState = { term: 0, vote: 0, commit: 0 };

/**
 * Observes all members and stops the run at the first event that violates a Raft safety property
 * (paper, figure 3, and its consequences). Each check costs about as much as the event itself.
 *
 * - One leader and one vote per term. Term, vote, commit index and applied index never regress
 *   while a member runs. Durable state never regresses, even across restarts.
 * - Log matching, and leader completeness.
 * - Members apply the same entries and reach the same state. Snapshots hold committed state.
 * - Committed entries never change, are never replaced on disk, and are durable on a quorum when
 *   their leader commits them.
 * - Votes and acknowledgements are durable before they are sent.
 * - purged ≤ snapshot ≤ applied ≤ commit ≤ last.
 * - At most one configuration change is pending.
 * - At most one lease is valid.
 */
export class Invariants {
  readonly #leaders = new Map<number, NodeId>();
  readonly #entries = new KnownEntries();
  readonly #committed = new CommittedLog();
  readonly #statuses = new Map<NodeId, BasicStatus>();
  /** Leaders that hold a read lease. */
  readonly #leases = new Set<NodeId>();
  /** Durable hard state by member ID. It carries over to a replacement that reuses the ID. */
  readonly #durable = new Map<NodeId, HardState>();

  /** The highest index that is known to be committed. */
  get lastCommitted(): number {
    return this.#committed.last;
  }

  /** A member's status after its last step, or undefined if it has never started. */
  status(id: NodeId): BasicStatus | undefined {
    return this.#statuses.get(id);
  }

  /** Records the index of the group's initial snapshot. */
  founded(index: number): void {
    this.#committed.founded(index);
  }

  /** True when some log holds a configuration change after this index. */
  changePending(after: number): boolean {
    return this.#entries.changePending(after);
  }

  /** Checks that a starting member has not lost durable state. */
  started(status: BasicStatus): void {
    const { id, term, vote, commit } = status;
    const durable = this.#durable.get(id) ?? NOTHING_DURABLE;
    if (
      term < durable.term ||
      commit < durable.commit ||
      (term === durable.term && durable.vote !== 0 && vote !== durable.vote)
    ) {
      const before = `${durable.term}/${durable.vote}/${durable.commit}`;
      violated("what is durable never goes back", `${id}: ${before} to ${term}/${vote}/${commit}`);
    }
    this.#statuses.set(id, status);
  }

  /** Releases a stopped member's lease. */
  stopped(id: NodeId): void {
    this.#leases.delete(id);
  }

  /** Checks a member after each step. `members` is the whole group. */
  stepped(status: BasicStatus, member: Watched, members: ReadonlyMap<NodeId, Watched>): void {
    const before = this.#statuses.get(status.id)!;
    this.#statuses.set(status.id, status);
    this.#checkMonotonic(before, status);
    this.#checkIndexOrder(status, member);
    this.#checkSingleLease(status);
    const { term, commit, role } = status;
    if (role !== Role.Leader) {
      if (commit > before.commit) this.#committed.learned(member, commit);
      return;
    }
    if (before.role !== Role.Leader || before.term !== term) this.#checkNewLeader(status, member);
    if (commit > before.commit) {
      this.#committed.committed(member, term, before.commit, commit);
      this.#checkDurableQuorum(status, member, members);
    }
  }

  #checkMonotonic(before: BasicStatus, now: BasicStatus): void {
    const { id, term, vote, commit, applied } = now;
    if (term < before.term) violated("term never goes back", `${id}: ${before.term} to ${term}`);
    if (term === before.term && before.vote !== 0 && vote !== before.vote) {
      violated("one vote a term", `${id}: ${before.vote} and ${vote} in term ${term}`);
    }
    if (commit < before.commit || applied < before.applied) {
      violated(
        "commit and applied never go back",
        `${id}: ${before.commit}/${before.applied} to ${commit}/${applied}`,
      );
    }
  }

  #checkIndexOrder({ id, commit, applied }: BasicStatus, member: Watched): void {
    const { storage, appliedIndex } = member;
    const purged = storage.firstIndex() - 1;
    const { snapshotIndex } = storage;
    if (
      purged <= snapshotIndex &&
      snapshotIndex <= appliedIndex &&
      appliedIndex <= commit &&
      applied <= commit &&
      member.logTerm(commit) >= 0
    ) {
      return;
    }
    violated(
      "purged <= snapshot <= applied <= commit <= last",
      `${id}: ${purged}, ${snapshotIndex}, ${appliedIndex} (core: ${applied}), ${commit}, ` +
        `where the log has term ${member.logTerm(commit)}`,
    );
  }

  #checkSingleLease({ id, holdsLease }: BasicStatus): void {
    if (!holdsLease) {
      if (this.#leases.size > 0) this.#leases.delete(id);
      return;
    }
    this.#leases.add(id);
    if (this.#leases.size > 1) violated("no two valid leases", `${[...this.#leases]}`);
  }

  #checkNewLeader({ id, term }: BasicStatus, member: Watched): void {
    const other = this.#leaders.get(term);
    if (other !== undefined && other !== id) {
      violated("one leader a term", `${other} and ${id} in term ${term}`);
    }
    this.#leaders.set(term, id);
    this.#committed.elected(member, term);
  }

  /**
   * Checks that a newly committed entry is durable on a majority of each half of the configuration.
   */
  #checkDurableQuorum(
    { id, term, commit }: BasicStatus,
    { confState }: Watched,
    members: ReadonlyMap<NodeId, Watched>,
  ): void {
    if (confState === null) return;
    for (const voters of [confState.voters, confState.votersOutgoing]) {
      let holders = 0;
      for (const voter of voters) {
        const member = members.get(voter);
        if (member === undefined) continue;
        const compacted = commit < member.storage.firstIndex();
        if (compacted || durableTerm(member, commit) === term) holders++;
      }
      if (voters.length > 0 && holders * 2 <= voters.length) {
        violated(
          "a commit lies on a durable quorum",
          `leader ${id} committed ${commit} of term ${term}, held by ${holders} of (${voters})`,
        );
      }
    }
  }

  /** Checks entries that were added to a member's log and are not yet durable. */
  logged(id: NodeId, entries: readonly Entry[]): void {
    this.#entries.logged(id, entries, this.#committed.last);
  }

  /** Checks a write before it is applied to a member's disk. */
  persisting(
    member: Watched,
    hardState: HardState | null,
    snapshot: Snapshot | null,
    entries: readonly Entry[],
  ): void {
    if (hardState !== null) this.#checkHardState(member, hardState);
    const first = entries[0];
    if (first === undefined) return;
    // Entries that come with a snapshot follow it.
    if (snapshot === null) this.#committed.replacing(member, entries);
    const termBefore = snapshot?.metadata.term ?? durableTerm(member, first.index - 1);
    this.#entries.logMatching(member.id, termBefore, entries);
  }

  #checkHardState({ id, hardState: before }: Watched, now: HardState): void {
    const { term, vote, commit } = now;
    this.#durable.set(id, now);
    if (term < before.term || commit < before.commit) {
      const change = `${before.term}/${before.commit} to ${term}/${commit}`;
      violated("durable term and commit never go back", `${id}: ${change}`);
    }
    if (term === before.term && before.vote !== 0 && before.vote !== vote) {
      violated("one vote a term", `${id} voted for ${before.vote} and ${vote} in term ${term}`);
    }
  }

  /** Checks that the recovered state equals the durable state. The commit index may be higher. */
  recovered(before: Watched, storage: Watched["storage"], hardState: HardState): void {
    const { id, term, vote, commit } = { id: before.id, ...before.hardState };
    if (hardState.term !== term || hardState.vote !== vote || hardState.commit < commit) {
      const now = `${hardState.term}/${hardState.vote}/${hardState.commit}`;
      violated("recovery finds what was durable", `${id}: ${term}/${vote}/${commit} is ${now}`);
    }
    const last = before.storage.lastIndex();
    if (storage.lastIndex() !== last) {
      violated("recovery finds what was durable", `${id}: last ${last} is ${storage.lastIndex()}`);
    }
    const from = Math.max(storage.firstIndex(), before.storage.firstIndex());
    if (from > last) return;
    const expected = before.storage.entries(from, last + 1, Number.POSITIVE_INFINITY);
    const found = storage.entries(from, last + 1, Number.POSITIVE_INFINITY);
    for (const [at, entry] of expected.entries()) {
      if (sameEntry(entry, found[at]!)) continue;
      violated("recovery finds what was durable", `${id}: entry ${entry.index} differs`);
    }
  }

  /** See `CommittedLog.applied`. */
  applied(id: NodeId, entry: Entry, digest: number): void {
    this.#committed.applied(id, entry, digest);
  }

  /** See `CommittedLog.restored`. */
  restored(id: NodeId, snapshot: Snapshot, digest: number): void {
    this.#committed.restored(id, snapshot, digest);
  }

  /** Checks that a vote or acknowledgement is durable before it is sent. */
  sending(member: Watched, message: Message): void {
    const { type, term, from, to, index } = message;
    if (message.reject) return;
    const { hardState } = member;
    if (type === MessageType.VoteResp) {
      if (hardState.term > term || (hardState.term === term && hardState.vote === to)) return;
      violated("a vote is durable before it is sent", `${from} for ${to} in term ${term}`);
    }
    if (type !== MessageType.AppResp || hardState.term > term) return;
    // An acknowledgement for an older term may cover entries that a newer leader replaced while the
    // same write was pending. That is harmless: that leader won a majority without this member's
    // vote, and no member of that majority can have acknowledged them.
    const last = member.storage.lastIndex();
    const replaced = this.#statuses.get(from)!.term > term;
    const compacted = index < member.storage.firstIndex();
    // `logTerm` is −1 if the entry is covered by a snapshot that is being written.
    const expected = replaced || compacted ? -1 : member.logTerm(index);
    const same = expected < 0 || durableTerm(member, index) === expected;
    if (hardState.term === term && index <= last && same) return;
    violated(
      "an append is durable before it is acknowledged",
      `${from} acknowledged ${index} of ${last} in term ${term} of ${hardState.term}`,
    );
  }
}
