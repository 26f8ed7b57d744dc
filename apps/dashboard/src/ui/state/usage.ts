/** The counters of one unit on one machine. */
export interface Reading {
  readonly id: string;
  readonly cpuUsec?: number | undefined;
  readonly memoryBytes?: number | undefined;
}

/** The total over all units at one time. A value is null if it is not known. */
export interface Sample {
  readonly timeMs: number;
  /** 100 is one core. */
  readonly cpuPercent: number | null;
  readonly memoryBytes: number | null;
}

export interface UsageHistory {
  readonly samples: readonly Sample[];
  readonly cpuUsec: ReadonlyMap<string, number>;
}

const SAMPLES_MAX = 300;

/** Adds a sample. A counter that is new or has started again adds no CPU time. */
export function addSample(
  history: UsageHistory | undefined,
  readings: readonly Reading[],
  timeMs: number,
): UsageHistory {
  const cpuUsec = new Map<string, number>();
  let usedUsec: number | null = null;
  let memoryBytes: number | null = null;
  for (const reading of readings) {
    if (reading.memoryBytes !== undefined) memoryBytes = (memoryBytes ?? 0) + reading.memoryBytes;
    if (reading.cpuUsec === undefined) continue;
    cpuUsec.set(reading.id, reading.cpuUsec);
    const before = history?.cpuUsec.get(reading.id);
    if (before !== undefined) usedUsec = (usedUsec ?? 0) + Math.max(0, reading.cpuUsec - before);
  }
  const elapsedMs = timeMs - (history?.samples.at(-1)?.timeMs ?? timeMs);
  const cpuPercent = usedUsec === null || elapsedMs <= 0 ? null : usedUsec / 10 / elapsedMs;
  const samples = [...(history?.samples ?? []), { timeMs, cpuPercent, memoryBytes }];
  return { samples: samples.slice(-SAMPLES_MAX), cpuUsec };
}
