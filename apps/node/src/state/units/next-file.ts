import { upMachinesWithout } from "../capabilities/queries.js";
import type { UnitRecord } from "../records.js";
import type { ClusterView } from "../view/cluster-view.js";

/**
 * Returns the record that gives a unit a file. A container whose hash changes gets a new generation, so
 * that it differs from an earlier container with the same file. A change in place keeps the generation.
 */
export function nextFile(
  view: Pick<ClusterView, "units" | "machines" | "revision">,
  unit: string,
  { content, hash }: Pick<UnitRecord, "content" | "hash">,
): UnitRecord {
  const known = view.units.get(unit)?.value;
  const isNewContainer = known?.hash !== hash && content.includes("[Container]");
  const next = { ...known, content, hash };
  if (!isNewContainer) return next;

  // The store's revision makes it unique without randomness.
  if (allKnowGenerations(view)) next.generation = view.revision;
  else delete next.generation;
  return next;
}

/**
 * A machine of 0.5.0 ignores generations, so its update would change the IDs of running containers.
 * nginx-proxy would then miss itself in the list. Generations came in the same release as changes in place.
 */
function allKnowGenerations({ machines }: Pick<ClusterView, "machines">): boolean {
  return upMachinesWithout({ machines }, "in-place-changes").length === 0;
}
