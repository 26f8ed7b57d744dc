import {
  type ConfChange,
  ConfChangeType,
  type ConfState,
  type NodeId,
  type SnapshotMetadata,
} from "../../index.js";
import { asArray, asNumber, fromCbor, toCbor } from "../transport/cbor.js";
import type { Member } from "../types.js";
import { memberFields, memberFromFields } from "./members.js";
import type { ProposalId } from "./proposals.js";

/** The driver's data in the `context` of a membership change. */
export interface ChangeContext {
  /** The proposal waiting for this change, if any. */
  readonly id: ProposalId | null;
  /** The changed members' data. */
  readonly members: readonly Member[];
  /**
   * The leader rejects the change if the membership changed after this index. It is not checked
   * when the change is applied.
   */
  readonly asOf: number;
}

export function encodeChangeContext({
  id = null,
  members,
  asOf = Infinity,
}: Pick<ChangeContext, "members"> & Partial<ChangeContext>): Uint8Array {
  const origin = id ? [id.origin, id.epoch, id.sequence] : null;
  const condition = asOf === Infinity ? [] : [asOf];
  return toCbor([1, origin, members.map(memberFields), ...condition]);
}

export function decodeChangeContext(bytes: Uint8Array): ChangeContext {
  if (bytes.length === 0) return { id: null, members: [], asOf: Infinity };
  const [, origin, members, asOf] = asArray(fromCbor(bytes), 3, "membership change");
  return {
    id: origin === null ? null : proposalId(origin),
    members: asArray(members, 0, "members").map(memberFromFields),
    asOf: asOf === undefined ? Infinity : asNumber(asOf, "index"),
  };
}

function proposalId(fields: unknown): ProposalId {
  const [origin, epoch, sequence] = asArray(fields, 3, "proposal id");
  return {
    origin: asNumber(origin, "origin"),
    epoch: asNumber(epoch, "epoch"),
    sequence: asNumber(sequence, "sequence"),
  };
}

/** The members with their addresses, kept in step with the core's configuration. */
export class Membership {
  readonly #members: Map<NodeId, Member> = new Map();
  /** No change was applied after this index. */
  changedAt = 0;
  #confState: ConfState = {
    voters: [],
    learners: [],
    votersOutgoing: [],
    learnersNext: [],
    autoLeave: false,
  };

  get confState(): ConfState {
    return this.#confState;
  }

  get(id: NodeId): Member | undefined {
    return this.#members.get(id);
  }

  /** All members, by ID. */
  list(): Member[] {
    return [...this.#members.values()].sort((a, b) => a.id - b.id);
  }

  /** Replaces all, from a snapshot. */
  reset(members: readonly Member[], { index, confState }: SnapshotMetadata): void {
    this.changedAt = index;
    this.#members.clear();
    for (const member of members) this.#members.set(member.id, member);
    this.#confState = confState;
  }

  /** Applies the committed change at `index`. `confState` is the core's resulting configuration. */
  apply(change: ConfChange, index: number, confState: ConfState): void {
    const given = decodeChangeContext(change.context).members;
    this.changedAt = index;
    this.#confState = confState;
    for (const { type, nodeId } of change.changes) {
      const data = given.find((member) => member.id === nodeId) ?? this.#members.get(nodeId);
      if (type !== ConfChangeType.RemoveNode && data) this.#members.set(nodeId, data);
    }
    const { voters, votersOutgoing } = confState;
    const learners = new Set([...confState.learners, ...confState.learnersNext]);
    // Outgoing voters remain members until the joint configuration is left.
    const all = new Set([...voters, ...votersOutgoing, ...learners]);
    for (const member of [...this.#members.values()]) {
      const learner = learners.has(member.id);
      if (!all.has(member.id)) this.#members.delete(member.id);
      else if (member.learner !== learner) this.#members.set(member.id, { ...member, learner });
    }
  }
}
