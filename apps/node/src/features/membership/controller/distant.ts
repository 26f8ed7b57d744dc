import { NodeError } from "../../../errors.js";
import { hostsOf, type MachineAddresses } from "../../../pki/protocol.js";
import type { MemberRecord } from "../../../state/membership/member-table.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";

/**
 * Returns the `distant` field of a new member: its invitation decides, not its request. Throws if it uses
 * an address of the underlay that is not its own. `source` is the address that the request came from.
 */
export function distanceOf(
  { records }: Pick<ClusterView, "records">,
  { id, addresses, source }: { id: string; addresses: MachineAddresses; source: string },
): MemberRecord["distant"] {
  const hosts = hostsOf(addresses);
  for (const [owner, { value: link }] of records.underlayLink) {
    if (link.address !== source && !hosts.includes(link.address)) continue;
    if (owner === id && hosts.length === 1 && hosts[0] === link.address) {
      return { exposed: link.endpoint !== undefined };
    }
    const message = `the tunnel's address ${link.address} admits only machine ${owner}, with no other address`;
    throw new NodeError("membership-conflict", message, {
      hint: "repeat flotilla machine add, without --public-ip or another address",
    });
  }
  return undefined;
}

/** Throws if a distant machine asks for another host. The tunnel carries only the one of its invitation. */
export function checkDistantMove(known: MemberRecord, addresses: MachineAddresses): void {
  if (known.distant === undefined || hostsOf(addresses).every((host) => host === known.ip)) return;
  const message = `${known.name} is connected through a tunnel, so its address stays ${known.ip}`;
  throw new NodeError("membership-conflict", message, {
    hint: `repeat its set-up with --public-ip ${known.ip}; to connect it directly, remove it and add it again`,
  });
}
