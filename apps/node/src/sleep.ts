import { setTimeout } from "node:timers/promises";

/** Waits `ms` milliseconds or until `signal` aborts, whichever is first; never rejects. */
export function sleep(ms: number, signal: AbortSignal): Promise<void> {
  return setTimeout(ms, undefined, { signal }).catch(() => {});
}
