import type { ConfState, Snapshot } from "../../index.js";
import {
  asArray,
  asBoolean,
  asBytes,
  asNumber,
  asString,
  fromCbor,
  toCbor,
} from "../transport/cbor.js";
import type { Member, MemberOptions } from "../types.js";

/** Fills in a member's defaults. */
export function completeMember(given: MemberOptions): Member {
  const { id, address, context = new Uint8Array(), learner = false } = given;
  return { id, address, context, learner };
}

/** Returns a member's fields as stored in the log and snapshots. Only append new fields. */
export function memberFields(member: Member): unknown[] {
  return [member.id, member.address, member.context, member.learner];
}

/** Decodes a member. The context is copied. */
export function memberFromFields(fields: unknown): Member {
  const [id, address, context, learner] = asArray(fields, 4, "member");
  return {
    id: asNumber(id, "member id"),
    address: asString(address, "member address"),
    context: Uint8Array.from(asBytes(context, "member context")),
    learner: asBoolean(learner, "member learner"),
  };
}

/** Encodes the members as the core's snapshot `data`. The state itself is in the snapshot file. */
export function encodeMembers(members: Iterable<Member>): Uint8Array {
  return toCbor([1, [...members].map(memberFields)]);
}

export function membersOf(snapshot: Snapshot): Member[] {
  const [, members] = asArray(fromCbor(snapshot.data), 2, "snapshot data");
  return asArray(members, 0, "members").map(memberFromFields);
}

export function confStateFields(state: ConfState): unknown[] {
  const { voters, learners, votersOutgoing, learnersNext, autoLeave } = state;
  return [voters, learners, votersOutgoing, learnersNext, autoLeave];
}

export function confStateFromFields(fields: unknown): ConfState {
  const [voters, learners, votersOutgoing, learnersNext, autoLeave] = asArray(fields, 5, "members");
  const ids = (list: unknown): number[] => asArray(list, 0, "ids").map((id) => asNumber(id, "id"));
  return {
    voters: ids(voters),
    learners: ids(learners),
    votersOutgoing: ids(votersOutgoing),
    learnersNext: ids(learnersNext),
    autoLeave: asBoolean(autoLeave, "autoLeave"),
  };
}
