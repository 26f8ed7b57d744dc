import { fail } from "../invariant.js";
import { NO_ENTRIES, payloadSize } from "../log/entry.js";
import { NO_TERM } from "../log/log.js";
import { draft } from "../message.js";
import type { Raft } from "../raft.js";
import { type Progress, ProgressState } from "../tracker/progress.js";
import { type Entry, MessageType, type NodeId } from "../types.js";

/**
 * Sends `to` its missing entries, within the flow control limits, or a snapshot if they were
 * compacted. An append that would carry only the commit index is sent only with `evenIfEmpty`.
 * Returns true if a message was sent.
 */
export function sendAppend(raft: Raft, to: NodeId, evenIfEmpty: boolean): boolean {
  const progress = raft.tracker.get(to);
  if (progress === undefined) fail(`append to ${to}, which is no member`);
  if (progress.paused) return false;

  const previous = progress.next - 1;
  const previousTerm = raft.log.term(previous);
  if (previousTerm === NO_TERM) return sendSnapshot(raft, to, progress);

  // Send an empty append even if the window is full. If all in-flight messages were lost, its
  // response restarts replication.
  let entries: readonly Entry[] | null = NO_ENTRIES;
  if (progress.state !== ProgressState.Replicate || !progress.inflights.full) {
    entries = raft.log.entries(progress.next, raft.config.maxSizePerMsg);
  }
  if ((entries === null || entries.length === 0) && !evenIfEmpty) return false;
  if (entries === null) return sendSnapshot(raft, to, progress);

  const message = draft(MessageType.App, to);
  message.index = previous;
  message.logTerm = previousTerm;
  message.entries = entries;
  message.commit = raft.log.committed;
  raft.send(message);
  progress.sentEntries(entries.length, payloadSize(entries));
  progress.sentCommit(raft.log.committed);
  return true;
}

function sendSnapshot(raft: Raft, to: NodeId, progress: Progress): boolean {
  // Snapshots are expensive, so do not send one to a member that may be down.
  if (!progress.recentActive) return false;
  const snapshot = raft.log.snapshot(to);
  if (snapshot === null) return false;
  if (snapshot.metadata.index === 0) fail("storage gave an empty snapshot");
  progress.becomeSnapshot(snapshot.metadata.index);
  const message = draft(MessageType.Snap, to);
  message.snapshot = snapshot;
  raft.send(message);
  return true;
}

/** Sends an append to every other member that is not paused. */
export function broadcastAppend(raft: Raft): void {
  for (const id of raft.tracker.ids) {
    if (id !== raft.id) sendAppend(raft, id, true);
  }
}

/** Sends a heartbeat to every other member, with the token for the waiting reads. */
export function broadcastHeartbeat(raft: Raft): void {
  const token = raft.readOnly.token();
  for (const id of raft.tracker.ids) {
    if (id === raft.id) continue;
    const progress = raft.tracker.get(id)!;
    const message = draft(MessageType.Heartbeat, id);
    // Never tell a member to commit entries that it is not known to have.
    message.commit = Math.min(progress.match, raft.log.committed);
    message.context = token;
    raft.send(message);
    progress.sentCommit(message.commit);
  }
}
