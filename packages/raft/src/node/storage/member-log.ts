import { MemoryStorage, NONE, type NodeId, RaftError, type Snapshot } from "../../index.js";

/**
 * The log as the core reads it. A member ignores a snapshot that does not list it. If the recipient
 * was added after the newest snapshot, this requests a new one instead of sending it.
 */
export class MemberLog extends MemoryStorage {
  /** Requests a new snapshot. It is called from inside the core, so take the snapshot later. */
  onWanted: () => void = () => {};

  override snapshot(to: NodeId = NONE): Snapshot {
    const snapshot = super.snapshot();
    if (to === NONE || names(snapshot, to)) return snapshot;
    this.onWanted();
    const message = `member ${to} was added after the snapshot at ${snapshot.metadata.index}`;
    throw new RaftError("snapshot-temporarily-unavailable", message);
  }
}

function names({ metadata }: Snapshot, id: NodeId): boolean {
  const { voters, learners, votersOutgoing } = metadata.confState;
  return [voters, learners, votersOutgoing].some((ids) => ids.includes(id));
}
