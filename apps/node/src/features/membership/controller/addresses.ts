import type { MemberAdmin, StoreMember } from "@flotilla/kv";
import { isSameAddresses, type MachineAddresses } from "../../../pki/protocol.js";
import type { Members, MemberTable } from "../../../state/membership/member-table.js";
import { seatsOf } from "./seats.js";

/**
 * Points a machine's store member, if it has one, at a new peer URL. Call it before the machine's
 * record changes, because the member is found by the URL in that record.
 */
export async function moveSeat(
  store: MemberAdmin | undefined,
  members: Members,
  { id, peerUrl }: { readonly id: string; readonly peerUrl: string },
  signal: AbortSignal,
): Promise<void> {
  if (store === undefined || members.get(id)?.peerUrl === peerUrl) return;
  const seats = seatsOf((await store.list({ signal })).members, members);
  const seat = seats.find(({ machine }) => machine?.id === id);
  if (seat !== undefined) await store.update(seat.id, [peerUrl], { signal });
}

/** Records the addresses of a manager that has moved while no other manager could answer. */
export async function recordOwnAddresses(
  member: StoreMember | undefined,
  table: MemberTable,
  { id, addresses }: { readonly id: string; readonly addresses: MachineAddresses },
  signal: AbortSignal,
): Promise<void> {
  const known = (await table.list(signal)).get(id);
  if (known === undefined || isSameAddresses(known, addresses)) return;
  if (member !== undefined && known.peerUrl !== addresses.peerUrl)
    await dropLearners(member, signal);
  await table.update(
    id,
    async (members) => {
      await moveSeat(member?.cluster, members, { id, peerUrl: addresses.peerUrl }, signal);
      return { ...members.get(id)!, ...addresses };
    },
    signal,
  );
}

/** A learner would reply to the only voter's old address, and so never receive the new one. It rejoins instead. */
async function dropLearners(member: StoreMember, signal: AbortSignal): Promise<void> {
  const { isLeader, members: seats } = member.status();
  const learners = seats.filter(({ learner }) => learner).map((seat) => seat.id);
  if (!isLeader || learners.length !== seats.length - 1) return;
  for (const learner of learners) await member.changeMembers({ remove: [learner] }, { signal });
}
