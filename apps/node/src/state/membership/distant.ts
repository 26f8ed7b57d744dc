import type { ClusterView } from "../view/cluster-view.js";

/** Tells whether a machine has joined through the underlay. Only a manager writes that, at admission. */
export function isDistant({ records }: Pick<ClusterView, "records">, machineId: string): boolean {
  return records.member.get(machineId)?.value.distant !== undefined;
}

/** Tells whether a machine is distant and accepts the tunnels of the others, as a rented server does. */
export function isExposed({ records }: Pick<ClusterView, "records">, machineId: string): boolean {
  return records.member.get(machineId)?.value.distant?.exposed === true;
}
