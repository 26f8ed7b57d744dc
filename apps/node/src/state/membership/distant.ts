import type { Peer } from "@flotilla/network";
import { containerPath, type UnderlayRole } from "@flotilla/network/internal";
import type { MachineRecord, Records } from "../records.js";
import type { ClusterView } from "../view/cluster-view.js";
import { isTrial } from "./trial.js";

type View = Pick<ClusterView, "records">;

/** Tells whether a machine has joined through the underlay. Only a manager writes that, at admission. */
export function isDistant({ records }: View, machineId: string): boolean {
  return records.member.get(machineId)?.value.distant !== undefined;
}

/** Tells whether a machine is distant and accepts the tunnels of the others, as a rented server does. */
export function isExposed({ records }: View, machineId: string): boolean {
  return records.member.get(machineId)?.value.distant?.exposed === true;
}

/** Tells whether the cluster has an underlay. A trial restore must not contact the original's machines. */
export function hasUnderlay(view: View): boolean {
  return view.records.underlayLink.size > 0 && !isTrial(view);
}

/** Returns a machine's place in the underlay. An invitation does not count if it has joined directly. */
export function underlayLinkOf(view: View, machineId: string): Records["underlayLink"] | undefined {
  const isDirect = view.records.member.has(machineId) && !isDistant(view, machineId);
  return isDirect ? undefined : view.records.underlayLink.get(machineId)?.value;
}

/** Returns a machine's role in the underlay, also if it is only invited. */
export function underlayRole(view: View, machineId: string): UnderlayRole {
  const link = underlayLinkOf(view, machineId);
  if (link !== undefined) return link.endpoint === undefined ? "behind-nat" : "exposed";
  return view.records.member.get(machineId)?.value.role ?? "worker";
}

/** Returns how the containers of two machines use the underlay, or undefined if they do not. */
export function containerPathBetween(view: View, a: string, b: string): Peer["underlay"] {
  if (!hasUnderlay(view)) return undefined;
  const invited = [...view.records.underlayLink.keys()];
  const hasExposed = invited.some((id) => underlayRole(view, id) === "exposed");
  return containerPath(underlayRole(view, a), underlayRole(view, b), hasExposed);
}

/** Lists the machines that are up and may get work or data that has not asked for them. */
export function nearMachines({ machines }: Pick<ClusterView, "machines">): MachineRecord[] {
  return [...machines.values()].flatMap(({ value }) => (value.distant ? [] : value));
}

/** Tells whether the cluster has a distant machine, up or down. */
export function hasDistantMachine({ records }: View): boolean {
  return records.member.values().some(({ value }) => value.distant !== undefined && !value.removed);
}

/** Returns the address at which clients reach a distant machine. Its address in the cluster is of no use to them. */
export function outsideAddressOf(view: View, machineId: string): string | undefined {
  const link = underlayLinkOf(view, machineId);
  return link?.endpoint ?? link?.localEndpoint;
}
