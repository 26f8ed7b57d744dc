import type { ClusterView } from "./cluster-view.js";
import type { UnitRecord } from "./records.js";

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
  // The store's revision makes it unique without randomness.
  return { ...known, content, hash, ...(isNewContainer && { generation: view.revision }) };
}
