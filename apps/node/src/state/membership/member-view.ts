import type { ManagerAddresses } from "../../pki/protocol.js";
import { upMachinesWith } from "../capabilities/queries.js";
import type { ClusterView } from "../view/cluster-view.js";
import { type Members, managersOf } from "./member-table.js";

/** Returns the member records as the view has them. They may lag behind the store. */
export function knownMembers(view: ClusterView): Members {
  return new Map([...view.records.member].map(([id, { value }]) => [id, value]));
}

/** Returns the IDs of the live machines that run a store member. */
export function runningManagers(view: ClusterView): Set<string> {
  return new Set(upMachinesWith(view, "manager").map(({ id }) => id));
}

/** Returns the managers' addresses, oldest manager first. */
export function managerAddresses(members: Members): ManagerAddresses[] {
  return managersOf(members)
    .sort(([, a], [, b]) => a.joinedAt - b.joinedAt)
    .map(([, { api, clientUrl }]) => ({ api, clientUrl }));
}

/** Returns the name of a running machine or a member, or else its ID. */
export function machineName(view: ClusterView, id: string): string {
  return (view.machines.get(id) ?? view.records.member.get(id))?.value.name ?? id;
}
