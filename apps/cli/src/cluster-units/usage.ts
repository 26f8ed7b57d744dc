import type { Reports, UnitUsage } from "@flotilla/client";

/** The current resource usage of a unit on one machine. */
export interface UsageRow extends UnitUsage {
  readonly machine: string;
  /**
   * Percent of one CPU since the previous sample. Absent if the machine does not report CPU time.
   */
  readonly cpuPercent?: number;
}

/** The machines' reports, and the time of their arrival by `performance.now()`. */
export type Sample = Reports & { readonly at: number };

/** Computes the units' usage between two samples, busiest first. */
export function usage(before: Sample, now: Sample): UsageRow[] {
  const earlier = new Map<string, number>();
  for (const { machine, units } of before.reports) {
    for (const { unit, cpuUsec } of units) earlier.set(`${machine} ${unit}`, cpuUsec ?? 0);
  }
  const passedUsec = (now.at - before.at) * 1_000;
  const rows = now.reports.flatMap(({ machine, name, units }) =>
    units.map((unit): UsageRow => {
      const { cpuUsec } = unit;
      if (cpuUsec === undefined) return { ...unit, machine: name };
      const known = earlier.get(`${machine} ${unit.unit}`) ?? 0;
      // The counter of a restarted unit begins at zero.
      const spent = cpuUsec >= known ? cpuUsec - known : cpuUsec;
      return { ...unit, machine: name, cpuPercent: (spent / passedUsec) * 100 };
    }),
  );
  return rows.sort(
    (a, b) =>
      (b.cpuPercent ?? 0) - (a.cpuPercent ?? 0) || (b.memoryBytes ?? 0) - (a.memoryBytes ?? 0),
  );
}
