import type { DataUser } from "./groups.js";

/** Returns the volumes for which these services ask for a standby. */
export function standbyVolumes(services: readonly DataUser[]): Set<string> {
  return new Set(services.flatMap(({ facts }) => facts.standbyVolumes));
}
