import { readFileSync } from "node:fs";
import { setImmediate as nextTurn } from "node:timers/promises";
import type { ResourceUsage } from "../runtime.js";

/** Linux shows clock ticks to user space at this rate on every architecture supported here. */
const TICKS_PER_SECOND = 100;
/** The processes that are read in one turn of the event loop, which takes about 1 ms. */
const BATCH = 16;

/** Sums the current usage of processes from proc(5). Those that exit meanwhile count as zero. */
export async function usageOf(pids: readonly number[]): Promise<ResourceUsage> {
  const sum = { cpuUsec: 0, memoryBytes: 0, tasks: 0 };
  for (const [index, pid] of pids.entries()) {
    if (index > 0 && index % BATCH === 0) await nextTurn();
    const text = readCounters(`/proc/${pid}/stat`);
    // The second field, in parentheses, may hold spaces; field 3 is the first after it.
    const fields = text.slice(text.lastIndexOf(")") + 2).split(" ");
    const field = (number: number): number => Number(fields[number - 3] ?? 0);
    sum.cpuUsec += ((field(14) + field(15)) / TICKS_PER_SECOND) * 1e6;
    // `stat` counts pages, whose size depends on the kernel.
    const resident = /^VmRSS:\s*(\d+) kB/m.exec(readCounters(`/proc/${pid}/status`))?.[1];
    sum.memoryBytes += Number(resident ?? 0) * 1024;
    sum.tasks += field(20);
  }
  return sum;
}

/** As `docker stats` does, leaves out the page cache that the kernel would reclaim first. */
export function withoutIdleCache(totalBytes: number, inactiveFileBytes: number): number {
  return inactiveFileBytes < totalBytes ? totalBytes - inactiveFileBytes : totalBytes;
}

/**
 * Reads a file that the kernel generates from memory, or returns "" if it is gone. It needs no
 * disk, and a synchronous read takes a tenth of the CPU time of one in the thread pool.
 */
export function readCounters(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return "";
  }
}
