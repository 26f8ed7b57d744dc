import { monitorEventLoopDelay, PerformanceObserver } from "node:perf_hooks";
import { getHeapStatistics } from "node:v8";

/** The longest garbage collection since `measured` last looked. */
let longestGc = 0;
new PerformanceObserver((list) => {
  for (const { duration } of list.getEntries()) longestGc = Math.max(longestGc, duration);
}).observe({ entryTypes: ["gc"] });

/**
 * Looks once a turn of the event loop how much CPU the process used since the turn before: what a
 * turn costs by itself, where the loop's delay also counts the time that neighbours took. Threads
 * that collect garbage at the same time count too, so it is an upper bound.
 */
class TurnProbe {
  longestMs = 0;
  #running = true;
  #last = process.cpuUsage();

  constructor() {
    this.#sample();
  }

  stop(): void {
    this.#running = false;
  }

  #sample(): void {
    const { user, system } = process.cpuUsage(this.#last);
    this.#last = process.cpuUsage();
    this.longestMs = Math.max(this.longestMs, (user + system) / 1000);
    if (this.#running) setImmediate(() => this.#sample());
  }
}

/** Runs something and prints how long it took, and how long the event loop was kept meanwhile. */
export async function measured<T>(name: string, run: () => T | Promise<T>): Promise<T> {
  await new Promise((resolve) => setTimeout(resolve, 20));
  longestGc = 0;
  const delay = monitorEventLoopDelay({ resolution: 1 });
  delay.enable();
  // The histogram begins with its first timer.
  await new Promise((resolve) => setTimeout(resolve, 5));
  const probe = new TurnProbe();
  const begun = performance.now();
  const result = await run();
  const ms = performance.now() - begun;
  await new Promise((resolve) => setTimeout(resolve, 5));
  probe.stop();
  delay.disable();
  const columns = [
    `${ms.toFixed(0)} ms`,
    `loop max ${(delay.max / 1e6).toFixed(0)} ms`,
    `p99 ${(delay.percentile(99) / 1e6).toFixed(1)} ms`,
    `turn ${probe.longestMs.toFixed(0)} ms CPU`,
    `gc max ${longestGc.toFixed(0)} ms`,
  ];
  console.log(name.padEnd(52), ...columns.map((column) => column.padStart(16)));
  return result;
}

export function printMemory(name: string): void {
  const {
    used_heap_size: used,
    total_heap_size: total,
    heap_size_limit: limit,
  } = getHeapStatistics();
  const { arrayBuffers, rss } = process.memoryUsage();
  const peak = process.resourceUsage().maxRSS * 1024;
  const mib = [used, total, limit, arrayBuffers, rss, peak].map((bytes) =>
    Math.round(bytes / 2 ** 20),
  );
  const text =
    `heap ${mib[0]} of ${mib[1]} MiB (limit ${mib[2]}), buffers ${mib[3]}, ` +
    `rss ${mib[4]}, at most ${mib[5]}`;
  console.log(name.padEnd(52), text);
}
