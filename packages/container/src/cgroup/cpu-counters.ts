import type { CpuCounters } from "../runtime.js";

/** v1's cpuacct.stat counts hundredths of a second on every architecture. */
const TICK_USEC = 10_000;

/** Reads the lines of cpu.stat, of v1 or v2, and those of v1's cpuacct.stat. */
export function parseCpuCounters(text: string): CpuCounters {
  const counters = new Map(
    [...text.matchAll(/^(\w+) (\d+)$/gm)].map(([, name, value]) => [name, Number(value)]),
  );
  const count = (name: string): number => counters.get(name) ?? 0;

  const modes = {
    userUsec: counters.get("user_usec") ?? count("user") * TICK_USEC,
    systemUsec: counters.get("system_usec") ?? count("system") * TICK_USEC,
  };
  const throttling = {
    periods: count("nr_periods"),
    throttledPeriods: count("nr_throttled"),
    throttledUsec: counters.get("throttled_usec") ?? Math.round(count("throttled_time") / 1_000),
  };
  return {
    ...((counters.has("user_usec") || counters.has("user")) && { modes }),
    ...(counters.has("nr_periods") && { throttling }),
  };
}
