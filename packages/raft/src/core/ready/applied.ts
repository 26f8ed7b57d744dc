import { RaftError } from "../errors.js";
import { NO_DATA } from "../log/entry.js";
import type { Raft } from "../raft.js";
import { proposeAsLeader } from "../replication/proposal.js";
import { EntryType, Role, type Snapshot } from "../types.js";

/** Empty data means "leave the joint configuration", and is exempt from the size quota. */
const LEAVE_JOINT = [{ term: 0, index: 0, type: EntryType.ConfChangeV2, data: NO_DATA }];

/**
 * Records that `size` bytes of entries up to `index` were applied. Proposes leaving a joint
 * configuration if `autoLeave` is set.
 */
export function appliedTo(raft: Raft, index: number, size: number): void {
  const applied = Math.max(index, raft.log.applied);
  raft.log.appliedTo(applied, size);
  const autoLeave = raft.tracker.membership.autoLeave;
  if (!autoLeave || raft.role !== Role.Leader || applied < raft.pendingConfIndex) return;
  try {
    proposeAsLeader(raft, LEAVE_JOINT);
  } catch (error) {
    // A leadership transfer drops the proposal. This leader or the next retries it after the next
    // applied entry.
    if (!RaftError.is(error) || error.code !== "proposal-dropped") throw error;
  }
}

export function appliedSnapshot(raft: Raft, snapshot: Snapshot): void {
  raft.log.unstable.stableSnapshotTo(snapshot.metadata.index);
  appliedTo(raft, snapshot.metadata.index, 0);
}
