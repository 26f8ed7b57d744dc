import type { ConvertedService } from "@flotilla/compose/convert";

/** Returns the volumes for which these services ask for a standby. */
export function standbyVolumes(services: readonly ConvertedService[]): Set<string> {
  return new Set(services.flatMap(({ facts }) => facts.standbyVolumes));
}
