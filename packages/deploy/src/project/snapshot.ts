import type { Client, UnitInfo, UnitStateInfo } from "@flotilla/client";

/** The cluster's units, and states that are at least as new. */
export interface Snapshot {
  readonly units: readonly UnitInfo[];
  readonly states: readonly UnitStateInfo[];
}

/** Reads the cluster once. */
export async function readSnapshot(api: Client): Promise<Snapshot> {
  const units = await api.units();
  return { units, states: await api.states() };
}
