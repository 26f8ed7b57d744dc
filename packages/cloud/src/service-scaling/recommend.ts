import type { InstanceObservation, Metric, ServicePolicy, Utilisation } from "./types.js";

/** The share by which utilisation may differ from its target without a change. */
export const TOLERANCE = 0.1;

const LABELS: Readonly<Record<Metric, string>> = { cpu: "CPU", memory: "memory" };

/** The count that the present load needs, before bounds and windows. */
export interface Demand {
  readonly count: number;
  readonly reason: string;
  readonly usage: Utilisation;
}

/** Returns the largest count that any target needs. At least one instance must be measured. */
export function demandOf(policy: ServicePolicy, instances: readonly InstanceObservation[]): Demand {
  const measured = instances.flatMap((one) => (one.state === "measured" ? one.usage : []));
  const demands = (["cpu", "memory"] as const).flatMap((metric) => {
    const target = policy[metric];
    if (target === undefined) return [];
    const total = measured.reduce((sum, usage) => sum + (usage[metric] ?? 0), 0);
    const average = total / measured.length;
    const count = countFor(total / target, measured.length, instances);
    return { metric, target, average, count };
  });
  const { metric, target, average, count } = demands.toSorted(
    (a, b) => b.count - a.count || b.average / b.target - a.average / a.target,
  )[0]!;
  const among =
    measured.length < instances.length
      ? ` on ${measured.length} of ${instances.length} instances`
      : "";
  return {
    count,
    reason: `${LABELS[metric]} is at ${Math.round(average)}%${among}, target ${target}%`,
    usage: Object.fromEntries(demands.map((one) => [one.metric, one.average])),
  };
}

/**
 * `load` is the number of instances that would run exactly at the target. Instances that do not
 * serve yet count as idle capacity, so the same load never orders them twice.
 */
function countFor(
  load: number,
  measured: number,
  instances: readonly InstanceObservation[],
): number {
  const current = instances.length;
  if (load > current * (1 + TOLERANCE)) return Math.ceil(load);
  // Saturated instances and those without a first sample both hide load.
  if (load > measured || instances.some(({ state }) => state === "warming")) return current;
  // The remaining instances stay below the tolerance band, so noise does not bring one back.
  return Math.min(current, Math.ceil(load / (1 - TOLERANCE)));
}
