import { names } from "../filters/machine-id.js";
import { groupOf } from "../model/normalize-job.js";
import type { StateInput } from "../types.js";

/** Finds the rules that rely on fleet's naming, in a state whose names do not follow it. */
export function warningsOf({ machines, units }: StateInput): string[] {
  const warnings: string[] = [];
  const pinned = new Set<string>();
  for (const job of units) {
    if (job.spread?.length && groupOf(job) === undefined) {
      warnings.push(`spread has no effect on ${job.name}: give it and its replicas the same group`);
    }
    if (job.fleet?.machineId !== undefined) pinned.add(job.fleet.machineId);
  }
  for (const wanted of pinned) {
    const count = machines.filter(({ id }) => names(wanted, id)).length;
    if (count < 2 || machines.some(({ id }) => id === wanted)) continue;
    warnings.push(
      `fleet.machineId ${wanted} matches ${count} machines: use machine for an exact ID`,
    );
  }
  return warnings.sort();
}
