import { RaftError } from "../errors.js";
import type { Raft } from "../raft.js";
import { answerConfirmedReads, releasePendingReads } from "../reads/reads.js";
import { broadcastAppend, sendAppend } from "../replication/send.js";
import {
  type ConfChange,
  ConfChangeTransition,
  type ConfState,
  NONE,
  Role,
  type Snapshot,
} from "../types.js";
import { type Configuration, enterJoint, leaveJoint, simple } from "./changer.js";
import { entersJoint, leavesJoint } from "./codec.js";
import { restoreConfiguration } from "./restore.js";

/**
 * Applies the configuration change at `index`. Throws `invalid-config` if it is invalid. The change
 * is skipped if a snapshot that includes it arrived after the entry was handed out.
 */
export function applyConfChange(raft: Raft, change: ConfChange, index: number): ConfState {
  if (index > raft.restoredIndex) switchTo(raft, configurationAfter(raft, change));
  return raft.tracker.confState();
}

function configurationAfter(raft: Raft, change: ConfChange): Configuration {
  const { membership, progress } = raft.tracker;
  const base: Configuration = { membership, progress };
  if (leavesJoint(change)) return leaveJoint(base);
  const defaults = raft.progressDefaults();
  if (entersJoint(change)) {
    const autoLeave = change.transition !== ConfChangeTransition.JointExplicit;
    return enterJoint(base, autoLeave, change.changes, defaults);
  }
  return simple(base, change.changes, defaults);
}

function switchTo(raft: Raft, { membership, progress }: Configuration): void {
  raft.tracker.switchTo(membership, progress);
  if (raft.role !== Role.Leader) return;
  const own = progress.get(raft.id);
  if (own === undefined || own.isLearner) {
    if (raft.config.stepDownOnRemoval) raft.becomeFollower(raft.term, NONE);
    return;
  }
  if (membership.incoming.length === 0) return;
  if (raft.maybeCommit()) {
    releasePendingReads(raft);
    broadcastAppend(raft);
  } else {
    // New members need not wait for a heartbeat or a proposal.
    for (const id of raft.tracker.ids) {
      if (id !== raft.id) sendAppend(raft, id, false);
    }
  }
  answerConfirmedReads(raft);
  const target = raft.leadTransferee;
  if (!membership.incoming.includes(target) && !membership.outgoing.includes(target)) {
    raft.leadTransferee = NONE;
  }
}

/**
 * Replaces the log and configuration with the leader's snapshot. Returns false if the snapshot is
 * ignored: its index is already committed, the log has its last entry, or it does not list this
 * member.
 */
export function restoreSnapshot(raft: Raft, snapshot: Snapshot): boolean {
  const { index, term, confState } = snapshot.metadata;
  if (index <= raft.log.committed) return false;
  if (raft.role !== Role.Follower) {
    raft.becomeFollower(raft.term + 1, NONE);
    return false;
  }
  // `learnersNext` are among the outgoing voters.
  const members = [...confState.voters, ...confState.learners, ...confState.votersOutgoing];
  if (!members.includes(raft.id)) return false;
  if (raft.log.matches(index, term)) {
    raft.log.commitTo(index);
    return false;
  }
  const { membership, progress } = configurationOf(raft, snapshot);
  raft.log.restore(snapshot);
  raft.restoredIndex = index;
  raft.tracker.switchTo(membership, progress);
  return true;
}

/**
 * Parses the snapshot's configuration. It comes from a peer, so call this before changing state.
 */
function configurationOf(raft: Raft, { metadata }: Snapshot): Configuration {
  try {
    return restoreConfiguration(metadata.confState, raft.progressDefaults(metadata.index));
  } catch (error) {
    const what = `the snapshot at index ${metadata.index} has no configuration`;
    throw new RaftError("invalid-message", what, { cause: error });
  }
}
