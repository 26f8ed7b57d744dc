import type { DownMachine } from "@flotilla/client";
import type { ClusterView } from "../view/cluster-view.js";

/** The time that a new member has for its first start, in milliseconds. */
const JOINING_MS = 60_000;

/** Returns the name of a machine, also if it is down or was removed. Falls back to the start of its ID. */
export function nameOfMachine({ machines, records }: ClusterView, id: string): string {
  const record = machines.get(id) ?? records.member.get(id) ?? records.roster.get(id);
  return record?.value.name ?? id.slice(0, 8);
}

/** Tells whether a machine was removed from the cluster. It keeps its lease for a while, but cannot return. */
export function wasRemoved({ records }: ClusterView, id: string): boolean {
  return records.member.get(id)?.value.removed === true;
}

/** Returns the machines that have joined or registered, hold no lease and were not removed, by name. */
export function downMachines(view: ClusterView): DownMachine[] {
  const { machines, records } = view;
  const down: DownMachine[] = [];
  for (const id of new Set([...records.member.keys(), ...records.roster.keys()])) {
    const member = records.member.get(id)?.value;
    const listed = records.roster.get(id)?.value;
    const known = member ?? listed;
    if (known === undefined || member?.removed) continue;
    if (machines.has(id) || view.isUnreadable("machine", id)) continue;
    const since = listed?.downSince;
    // The roster lists every machine that has been up, but a worker sees only its own entry.
    const isNew = !view.isPartial && member !== undefined && listed === undefined;
    down.push({
      id,
      name: known.name,
      ip: known.ip,
      ...(member?.distant && { distant: true }),
      ...(since !== undefined && { since }),
      ...(isNew && Date.now() - member.joinedAt < JOINING_MS && { joining: true }),
    });
  }
  return down.sort((a, b) => a.name.localeCompare(b.name));
}
