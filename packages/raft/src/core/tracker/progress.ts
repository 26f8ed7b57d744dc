import { fail } from "../invariant.js";
import type { Inflights } from "./inflights.js";

/** How the leader replicates to a member. */
export const ProgressState = {
  /** The end of its log is unknown. The leader sends one append per heartbeat to find it. */
  Probe: 0,
  /** Its log is known to match: appends are pipelined. */
  Replicate: 1,
  /** It needs compacted entries. Appends are paused until it has received a snapshot. */
  Snapshot: 2,
} as const;
export type ProgressState = (typeof ProgressState)[keyof typeof ProgressState];

/**
 * The leader's view of one member's log. Invariant: match < next. Entries between them are in
 * flight.
 */
export class Progress {
  match = 0;
  next: number;
  state: ProgressState = ProgressState.Probe;
  /** Index of the snapshot being sent, in state Snapshot. */
  pendingSnapshot = 0;
  /** Heard from since the last quorum check; always true for the leader itself. */
  recentActive = false;
  /** Appends are held back until a heartbeat is answered. */
  appendsPaused = false;
  isLearner: boolean;
  readonly inflights: Inflights;
  /** The highest commit index sent to the member. */
  #sentCommit = 0;

  constructor(next: number, inflights: Inflights, isLearner: boolean) {
    this.next = next;
    this.inflights = inflights;
    this.isLearner = isLearner;
  }

  /**
   * Returns a copy that shares the in-flight window, so only one of the two may be used afterwards.
   */
  clone(): Progress {
    const copy = new Progress(this.next, this.inflights, this.isLearner);
    copy.match = this.match;
    copy.state = this.state;
    copy.pendingSnapshot = this.pendingSnapshot;
    copy.recentActive = this.recentActive;
    copy.appendsPaused = this.appendsPaused;
    copy.#sentCommit = this.#sentCommit;
    return copy;
  }

  /** Discards the state from an earlier leadership. */
  reset(next: number): void {
    this.#enter(ProgressState.Probe);
    this.match = 0;
    this.next = next;
    this.recentActive = false;
    this.#sentCommit = 0;
  }

  #enter(state: ProgressState): void {
    this.appendsPaused = false;
    this.pendingSnapshot = 0;
    this.state = state;
    this.inflights.reset();
  }

  becomeProbe(): void {
    // After a completed snapshot transfer, probe from the snapshot's index.
    const known =
      this.state === ProgressState.Snapshot
        ? Math.max(this.match, this.pendingSnapshot)
        : this.match;
    this.#enter(ProgressState.Probe);
    this.next = known + 1;
    this.#lowerSentCommit();
  }

  becomeReplicate(): void {
    this.#enter(ProgressState.Replicate);
    this.next = this.match + 1;
  }

  becomeSnapshot(index: number): void {
    this.#enter(ProgressState.Snapshot);
    this.pendingSnapshot = index;
    this.next = index + 1;
    this.#sentCommit = index;
  }

  /** Records that an append with `count` entries and `bytes` of data was sent. */
  sentEntries(count: number, bytes: number): void {
    switch (this.state) {
      case ProgressState.Replicate:
        if (count > 0) {
          this.next += count;
          this.inflights.add(this.next - 1, bytes);
        }
        // If the window is full, this message acts as a probe: pause until a response arrives.
        this.appendsPaused = this.inflights.full;
        return;
      case ProgressState.Probe:
        if (count > 0) this.appendsPaused = true;
        return;
      default:
        fail("append sent to a member that waits for a snapshot");
    }
  }

  /** True if sending `commit` could advance the member's commit index. */
  canBumpCommit(commit: number): boolean {
    return commit > this.#sentCommit && this.#sentCommit < this.next - 1;
  }

  sentCommit(commit: number): void {
    this.#sentCommit = commit;
  }

  /** Records an acknowledgement up to `index`. Returns false if it is stale. */
  maybeUpdate(index: number): boolean {
    if (index <= this.match) return false;
    this.match = index;
    this.next = Math.max(this.next, index + 1);
    this.appendsPaused = false;
    return true;
  }

  /**
   * Handles the rejection of an append that followed index `rejected`. `hint` is where the member's
   * log may match. Returns false if the rejection is stale.
   */
  maybeDecrease(rejected: number, hint: number): boolean {
    if (this.state === ProgressState.Replicate) {
      if (rejected <= this.match) return false;
      this.next = this.match + 1;
      this.#lowerSentCommit();
      return true;
    }
    // Probes are sent one at a time, so any other index belongs to an earlier probe.
    if (this.next - 1 !== rejected) return false;
    this.next = Math.max(Math.min(rejected, hint + 1), this.match + 1);
    this.#lowerSentCommit();
    this.appendsPaused = false;
    return true;
  }

  get paused(): boolean {
    return this.state === ProgressState.Snapshot || this.appendsPaused;
  }

  #lowerSentCommit(): void {
    this.#sentCommit = Math.min(this.#sentCommit, this.next - 1);
  }
}
