import { getHeapStatistics, setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

/** Work that follows the start, such as the first election, has ended by then. */
const DELAY_MS = 3_000;
/** A larger heap holds the cluster's data, and collecting it at once could delay a heartbeat. */
const HEAP_BYTES_MAX = 64 * 2 ** 20;

/** Returns the memory that the start has used to the system. V8 leaves much of it in sparse pages. */
export function compactHeapSoon(): void {
  setTimeout(() => {
    if (getHeapStatistics().used_heap_size > HEAP_BYTES_MAX) return;
    setFlagsFromString("--expose-gc --compact-on-every-full-gc");
    runInNewContext("gc()");
    setFlagsFromString("--no-expose-gc --no-compact-on-every-full-gc");
  }, DELAY_MS).unref();
}
