import { RaftError } from "../errors.js";
import { type Entry, EntryType, type Message, MessageType } from "../types.js";

/**
 * The highest term or index accepted from a peer. A group that starts at 0 never reaches it, and it
 * leaves room to keep counting without losing precision.
 */
export const MAX_COUNT: number = 2 ** 52;

function refuse({ type, from }: Message, why: string): never {
  throw new RaftError("invalid-message", `message ${type} from ${from} ${why}`);
}

function isCount(value: number): boolean {
  return Number.isSafeInteger(value) && value >= 0 && value <= MAX_COUNT;
}

/**
 * Rejects protocol violations before they affect any state: numbers out of range, entries out of
 * order and missing fields. Throws `invalid-message`.
 */
export function checkMessage(m: Message, self: number): void {
  const { type } = m;
  if (!isCount(type) || type > MessageType.ForgetLeader) refuse(m, "has an unknown type");
  if (!Number.isSafeInteger(m.from) || m.from < 0) refuse(m, "has no sender");
  if (!isCount(m.term) || !isCount(m.index)) refuse(m, `has term ${m.term}, index ${m.index}`);
  if (!isCount(m.logTerm) || !isCount(m.commit) || !isCount(m.rejectHint)) {
    refuse(m, `has log term ${m.logTerm}, commit ${m.commit}, hint ${m.rejectHint}`);
  }
  if (m.term === 0 && !mayLackTerm(m)) refuse(m, "has no term");
  if (m.from === self && !maySendToSelf(m)) refuse(m, "claims to come from this member");
  switch (type) {
    case MessageType.App:
      checkEntries(m);
      return;
    case MessageType.Prop:
      if (m.entries.length === 0) refuse(m, "is a proposal without entries");
      for (const entry of m.entries) checkType(m, entry);
      return;
    case MessageType.Snap:
      checkSnapshot(m);
      return;
    default:
  }
}

/** True if a member may send this to itself, as it does with its own vote and append responses. */
function maySendToSelf({ type, reject }: Message): boolean {
  switch (type) {
    case MessageType.App:
    case MessageType.Heartbeat:
    case MessageType.HeartbeatResp:
      return false;
    case MessageType.AppResp:
      return !reject;
    default:
      return true;
  }
}

/**
 * True if the message may have term 0. Proposals and reads are forwarded without a term, a snapshot
 * is valid in any term, and a member at term 0 can reject a vote.
 */
function mayLackTerm({ type, reject }: Message): boolean {
  switch (type) {
    case MessageType.Prop:
    case MessageType.ReadIndex:
    case MessageType.Snap:
      return true;
    case MessageType.VoteResp:
    case MessageType.PreVoteResp:
      return reject;
    default:
      return false;
  }
}

/** Checks that indexes are consecutive and that terms neither decrease nor exceed the message's. */
function checkEntries(m: Message): void {
  let { index, logTerm } = m;
  for (const entry of m.entries) {
    checkType(m, entry);
    if (entry.index !== ++index)
      refuse(m, `has entry ${entry.index} where entry ${index} was expected`);
    if (!isCount(entry.term) || entry.term < logTerm || entry.term > m.term) {
      refuse(m, `has entry ${index} of term ${entry.term} after one of ${logTerm}`);
    }
    logTerm = entry.term;
  }
}

function checkType(m: Message, { type }: Entry): void {
  if (!isCount(type) || type > EntryType.ConfChangeV2) {
    refuse(m, `has an entry of the unknown type ${type}`);
  }
}

function checkSnapshot(m: Message): void {
  if (m.snapshot === null) refuse(m, "has no snapshot");
  const { index, term } = m.snapshot.metadata;
  if (!isCount(index) || !isCount(term) || (m.term > 0 && term > m.term)) {
    refuse(m, `holds a snapshot of index ${index}, term ${term}`);
  }
}
