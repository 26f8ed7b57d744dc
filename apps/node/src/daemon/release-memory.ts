import { constants, type PerformanceEntry, PerformanceObserver } from "node:perf_hooks";
import { getHeapStatistics, setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { loadMallocTrim } from "./malloc-trim.js";

/** Work that follows the start, such as the first election, has ended by then. */
const DELAY_MS = 3_000;
/** A larger heap holds the cluster's data, and collecting it at once could delay a heartbeat. */
const HEAP_BYTES_MAX = 64 * 2 ** 20;
/** V8's threads free the memory of buffers after a collection has ended. */
const SWEEP_MS = 500;

/** Returns unused memory to the system: soon after the start, and then after each burst of work. */
export function releaseMemoryWhenIdle(): void {
  setTimeout(() => {
    const trim = loadMallocTrim();
    const trimming = setTimeout(trim, SWEEP_MS).unref();
    const observer = new PerformanceObserver((list) => {
      if (list.getEntries().some(isIdleCollection)) trimming.refresh();
    });
    observer.observe({ entryTypes: ["gc"] });
    compactHeap();
  }, DELAY_MS).unref();
}

/** V8's memory reducer collects with this flag, once the program allocates little. */
function isIdleCollection(entry: PerformanceEntry): boolean {
  const { flags } = (entry as PerformanceEntry & { detail: { flags: number } }).detail;
  return (flags & constants.NODE_PERFORMANCE_GC_FLAGS_ALL_EXTERNAL_MEMORY) !== 0;
}

/** Only this kind of collection also shrinks the young generation and empties V8's pool of pages. */
function compactHeap(): void {
  if (getHeapStatistics().used_heap_size > HEAP_BYTES_MAX) return;
  setFlagsFromString("--expose-gc");
  runInNewContext(`gc({ type: "major", execution: "sync", flavor: "last-resort" })`);
  setFlagsFromString("--no-expose-gc");
}
