import { draft } from "../message.js";
import type { Raft } from "../raft.js";
import {
  type Entry,
  type HardState,
  LOCAL_APPEND_THREAD,
  LOCAL_APPLY_THREAD,
  type Message,
  MessageType,
  type Snapshot,
} from "../types.js";

/** The parts of a Ready that must be persisted. */
export interface AppendWork {
  readonly entries: readonly Entry[];
  readonly hardState: HardState | null;
  readonly snapshot: Snapshot | null;
}

/** True if there is something to write, or messages are waiting for earlier writes. */
export function needsStorageAppend(raft: Raft, work: AppendWork): boolean {
  return (
    work.entries.length > 0 ||
    work.hardState !== null ||
    work.snapshot !== null ||
    raft.messagesAfterAppend.length > 0
  );
}

/** Builds the request for the append thread. Deliver its responses once the work is durable. */
export function storageAppend(raft: Raft, work: AppendWork): Message {
  const message = draft(MessageType.StorageAppend, LOCAL_APPEND_THREAD);
  message.from = raft.id;
  message.entries = work.entries;
  message.snapshot = work.snapshot;
  if (work.hardState !== null) {
    message.term = work.hardState.term;
    message.vote = work.hardState.vote;
    message.commit = work.hardState.commit;
  }
  // Acknowledge the write last, so that log lookups for the leader's own AppResp are still served
  // from memory.
  message.responses = needsStorageAppendResponse(raft, work)
    ? [...raft.messagesAfterAppend, storageAppendResponse(raft, work)]
    : raft.messagesAfterAppend;
  return message;
}

/** True while there are unstable entries, whether or not this work holds any. */
export function needsStorageAppendResponse(raft: Raft, work: AppendWork): boolean {
  return raft.log.unstable.length > 0 || work.snapshot !== null;
}

/**
 * Builds the acknowledgement that the log, as of now, is durable.
 *
 * It carries the current term and is ignored in a later one. By then a newer leader may have
 * replaced entries that are still being written, even with identical ones (the ABA problem), and
 * they would be marked durable too early. Each such term change causes a new write, whose
 * acknowledgement covers the whole log. It therefore names the last entry even if `work` has no
 * entries.
 */
export function storageAppendResponse(raft: Raft, work: AppendWork): Message {
  const message = draft(MessageType.StorageAppendResp, raft.id);
  message.from = LOCAL_APPEND_THREAD;
  message.term = raft.term;
  if (raft.log.unstable.length > 0) {
    message.index = raft.log.lastIndex();
    message.logTerm = raft.log.lastTerm();
  }
  message.snapshot = work.snapshot;
  return message;
}

/** Builds the request for the apply thread. It has no term: committed entries are valid in any. */
export function storageApply(raft: Raft, entries: readonly Entry[]): Message {
  const message = draft(MessageType.StorageApply, LOCAL_APPLY_THREAD);
  message.from = raft.id;
  message.entries = entries;
  message.responses = [storageApplyResponse(raft, entries)];
  return message;
}

export function storageApplyResponse(raft: Raft, entries: readonly Entry[]): Message {
  const message = draft(MessageType.StorageApplyResp, raft.id);
  message.from = LOCAL_APPLY_THREAD;
  message.entries = entries;
  return message;
}
