import type { StoreMemberInfo } from "@flotilla/kv";
import type { MemberRecord, Members } from "../../../state/membership/member-table.js";

/** A store member, with the machine that runs it. */
export interface Seat {
  readonly id: bigint;
  readonly voter: boolean;
  /** It has connected to the store at least once. */
  readonly started: boolean;
  /** Absent if the member was added by hand with `flotilla member add`. */
  readonly machine?: { readonly id: string; readonly record: MemberRecord };
}

/** Matches store members to machines by their peer URLs. */
export function seatsOf(storeMembers: readonly StoreMemberInfo[], members: Members): Seat[] {
  return storeMembers.map(({ id, name, learner, peerUrls }) => {
    // A removed machine, or a worker on the same host, can have the same URL as a manager.
    const rank = (record: MemberRecord): number =>
      record.removed ? 3 : record.role === "manager" ? 0 : record.name === name ? 1 : 2;
    const [match] = [...members]
      .filter(([, { peerUrl }]) => peerUrls.includes(peerUrl))
      .sort(([, a], [, b]) => rank(a) - rank(b));
    const machine = match && { machine: { id: match[0], record: match[1] } };
    return { id, voter: !learner, started: name !== "", ...machine };
  });
}

/** Returns a machine's part in the store, if it has one. */
export function storeRoleOf(
  seats: readonly Seat[],
  machineId: string,
): { readonly store?: "voter" | "learner" } {
  const seat = seats.find(({ machine }) => machine?.id === machineId);
  return seat === undefined ? {} : { store: seat.voter ? "voter" : "learner" };
}

/** Whether a member belongs in the store, according to its machine's record. */
export function isWanted({ machine }: Seat): boolean {
  return machine === undefined || (machine.record.role === "manager" && !machine.record.removed);
}
