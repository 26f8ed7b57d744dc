import type { ClusterView } from "./cluster-view.js";

/**
 * Returns the images, secrets and config files that kept revisions need, each with a project that
 * needs it. A project that has no units keeps only those of its checkpoints.
 */
export function retainedReferences({ records, units }: ClusterView): Map<string, string> {
  const references = new Map<string, string>();
  for (const [key, { value }] of records.retained) {
    if (!value.always && !value.units.some((unit) => units.has(unit))) continue;
    for (const reference of value.references) references.set(reference, key.split("/")[0] ?? key);
  }
  return references;
}
