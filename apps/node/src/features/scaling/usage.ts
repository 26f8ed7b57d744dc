import type { Supervisor } from "@flotilla/supervisor";

/** One reading of a unit's counters. Values that the machine cannot measure are absent. */
export interface UsageSample {
  readonly unit: string;
  /** Differs after a restart, which resets `cpuUsec`. */
  readonly pid: number;
  /** The machine's monotonic clock, so that network delay does not distort a rate. */
  readonly atUsec: number;
  readonly cpuUsec?: number | undefined;
  readonly memoryBytes?: number | undefined;
}

/** Reads the counters of units on one machine. Rejects if the machine does not answer. */
export type UsageSource = (machine: string, units: readonly string[]) => Promise<UsageSample[]>;

/** Reads the counters of those units that are loaded on this machine. */
export async function readUsage(
  supervisor: Pick<Supervisor, "status">,
  units: readonly string[],
): Promise<UsageSample[]> {
  const samples: UsageSample[] = [];
  for (const unit of units) {
    const status = await supervisor.status(unit);
    if (status === undefined) continue;
    const { mainPid: pid, cpuUsec, memoryBytes } = status;
    const atUsec = Number(process.hrtime.bigint() / 1_000n);
    samples.push({ unit, pid, atUsec, cpuUsec, memoryBytes });
  }
  return samples;
}
