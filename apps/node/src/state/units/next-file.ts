import type { UnitRecord } from "../records.js";
import type { ClusterView } from "../view/cluster-view.js";

/**
 * Returns the record that gives a unit a file. A container whose hash changes gets a new generation, so
 * that it differs from an earlier container with the same file. A change in place keeps the generation.
 */
export function nextFile(
  view: Pick<ClusterView, "units" | "revision">,
  unit: string,
  { content, hash }: Pick<UnitRecord, "content" | "hash">,
): UnitRecord {
  const known = view.units.get(unit)?.value;
  const isNewContainer = known?.hash !== hash && content.includes("[Container]");
  const next = { ...known, content, hash };
  // The store's revision makes it unique without randomness.
  return isNewContainer ? { ...next, generation: view.revision } : next;
}
