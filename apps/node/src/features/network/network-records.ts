import type { Records } from "../../state/records.js";
import type { Attachment, NetworkView } from "./attachments.js";

/** `serviceAddress` records by their key. */
export type ServiceAddresses = ReadonlyMap<string, { readonly value: Records["serviceAddress"] }>;

/** The records of one network. Its services and names depend on those of no other network. */
export interface NetworkRecords {
  readonly name: string;
  /** Its containers. They may be on other networks too. */
  readonly members: readonly Attachment[];
  readonly addresses: ServiceAddresses;
}

interface Group extends NetworkRecords {
  readonly members: Attachment[];
  readonly addresses: Map<string, { readonly value: Records["serviceAddress"] }>;
}

/** Groups these attachments and the view's service addresses by the name of their network. */
export function recordsByNetwork(
  view: NetworkView,
  attachments: readonly Attachment[],
): ReadonlyMap<string, NetworkRecords> {
  const groups = new Map<string, Group>();
  const emptyGroup = (name: string): Group => ({ name, members: [], addresses: new Map() });

  for (const attachment of attachments) {
    for (const { name } of attachment.networks) {
      const { members } = groups.getOrInsertComputed(name, emptyGroup);
      if (members.at(-1) !== attachment) members.push(attachment);
    }
  }
  for (const [key, record] of view.records.serviceAddress) {
    const name = key.slice(0, key.indexOf("/"));
    groups.getOrInsertComputed(name, emptyGroup).addresses.set(key, record);
  }
  return groups;
}
