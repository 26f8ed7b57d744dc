import {
  decodeConfChange,
  type Entry,
  EntryType,
  MemoryStorage,
  RawNode,
  type Snapshot,
} from "../../index.js";
import { membersOf } from "../group/members.js";
import { Membership } from "../group/membership.js";

/**
 * Computes the membership after `entries`, which follow the snapshot or start the log. It uses a
 * temporary core that joins no group.
 */
export function membershipAfter(snapshot: Snapshot | null, entries: readonly Entry[]): Membership {
  const storage = new MemoryStorage();
  const membership = new Membership();
  if (snapshot) {
    storage.applySnapshot(snapshot);
    membership.reset(membersOf(snapshot), snapshot.metadata);
  }
  const applied = snapshot?.metadata.index ?? 0;
  const raw = new RawNode({
    id: 1,
    electionTick: 10,
    heartbeatTick: 1,
    storage,
    applied,
    random: () => 0,
  });
  for (const entry of entries) {
    if (entry.type === EntryType.Normal) continue;
    const change = decodeConfChange(entry.data, entry.type);
    membership.apply(change, entry.index, raw.applyConfChange(change, entry.index));
  }
  return membership;
}
