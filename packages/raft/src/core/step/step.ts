import { entriesSize, payloadSize } from "../log/entry.js";
import { draft } from "../message.js";
import type { Raft } from "../raft.js";
import { appliedSnapshot, appliedTo } from "../ready/applied.js";
import { type Message, MessageType, NONE, Role } from "../types.js";
import { stepCandidate } from "./candidate.js";
import { isTransfer } from "./election.js";
import { stepFollower } from "./follower.js";
import { stepLeader } from "./leader.js";
import { hup } from "./tick.js";

/**
 * Handles a message: checks its term, then handles role-independent types or dispatches by role.
 */
export function step(raft: Raft, m: Message): void {
  if (m.term > raft.term) {
    if (!newerTerm(raft, m)) return;
  } else if (m.term !== 0 && m.term < raft.term) {
    olderTerm(raft, m);
    return;
  }
  switch (m.type) {
    case MessageType.Hup:
      hup(raft);
      return;
    case MessageType.StorageAppendResp:
      if (m.index !== 0) raft.log.unstable.stableTo(m.index, m.logTerm);
      if (m.snapshot !== null) appliedSnapshot(raft, m.snapshot);
      return;
    case MessageType.StorageApplyResp:
      storageApplied(raft, m);
      return;
    case MessageType.Vote:
    case MessageType.PreVote:
      answerVote(raft, m);
      return;
    default:
      stepRole(raft, m);
  }
}

function stepRole(raft: Raft, m: Message): void {
  switch (raft.role) {
    case Role.Leader:
      stepLeader(raft, m);
      return;
    case Role.Follower:
      stepFollower(raft, m);
      return;
    default:
      stepCandidate(raft, m);
      return;
  }
}

/** Handles a message with a higher term. Returns false if the message must be ignored. */
function newerTerm(raft: Raft, m: Message): boolean {
  if (m.type === MessageType.Vote || m.type === MessageType.PreVote) {
    const { checkQuorum, electionTick } = raft.config;
    const heard = checkQuorum && raft.lead !== NONE && raft.electionElapsed < electionTick;
    // Ignore vote requests while a leader is active (paper, end of section 6).
    if ((heard || raft.promisedTicks > 0) && !isTransfer(m.context)) return false;
  }
  // Pre-vote requests and grants carry a future term, which must not be adopted.
  if (m.type === MessageType.PreVote) return true;
  if (m.type === MessageType.PreVoteResp && !m.reject) return true;
  const fromLeader =
    m.type === MessageType.App || m.type === MessageType.Heartbeat || m.type === MessageType.Snap;
  raft.becomeFollower(m.term, fromLeader ? m.from : NONE);
  return true;
}

function olderTerm(raft: Raft, m: Message): void {
  const { checkQuorum, preVote } = raft.config;
  const fromLeader = m.type === MessageType.Heartbeat || m.type === MessageType.App;
  if (fromLeader && (checkQuorum || preVote)) {
    // With these options, this member's vote requests may be ignored. Reply with the current term,
    // or a deposed leader (or this member, alone at a higher term) would never catch up.
    raft.send(draft(MessageType.AppResp, m.from));
  } else if (m.type === MessageType.PreVote) {
    // A candidate with a higher term but a shorter log may predate the enabling of pre-vote.
    // Dropping this request could deadlock the two members.
    const response = draft(MessageType.PreVoteResp, m.from);
    response.term = raft.term;
    response.reject = true;
    raft.send(response);
  } else if (m.type === MessageType.StorageAppendResp && m.snapshot !== null) {
    // Entries written in an older term may have been replaced, so ignore their acknowledgement. A
    // snapshot is committed state and is valid in any term.
    appliedSnapshot(raft, m.snapshot);
  }
}

function storageApplied(raft: Raft, m: Message): void {
  const last = m.entries[m.entries.length - 1];
  if (last === undefined) return;
  appliedTo(raft, last.index, entriesSize(m.entries));
  raft.reduceUncommittedSize(payloadSize(m.entries));
}

/**
 * True if this member should reject an up-to-date candidate because of its lower priority.
 *
 * A member may do so only if it could win itself. It must not be a learner, and its log must not
 * end in an older term, even if it is longer. Thus, among the most up-to-date members, the one with
 * the highest priority is never rejected.
 */
function outranks(raft: Raft, { index, logTerm, priority, context }: Message): boolean {
  if (raft.priority <= priority || !raft.promotable || isTransfer(context)) return false;
  return index === raft.log.lastIndex() && logTerm === raft.log.lastTerm();
}

/**
 * Grants or rejects a vote. Learners also vote: a learner may not yet know that it was promoted,
 * and its vote may be needed for a quorum.
 */
function answerVote(raft: Raft, m: Message): void {
  const isPreVote = m.type === MessageType.PreVote;
  const canVote =
    raft.vote === m.from ||
    (raft.vote === NONE && raft.lead === NONE) ||
    (isPreVote && m.term > raft.term);
  const response = draft(isPreVote ? MessageType.PreVoteResp : MessageType.VoteResp, m.from);
  if (canVote && raft.log.isUpToDate(m.index, m.logTerm) && !outranks(raft, m)) {
    // Reply with the request's term, which a pre-candidate has not adopted yet.
    response.term = m.term;
    raft.send(response);
    if (isPreVote) return;
    raft.electionElapsed = 0;
    raft.vote = m.from;
  } else {
    response.term = raft.term;
    response.reject = true;
    raft.send(response);
  }
}
