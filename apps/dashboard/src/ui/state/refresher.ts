import { sleep } from "@flotilla/internal";

export interface Pace {
  /** The longest time between two runs. */
  readonly intervalMs: number;
  /** The shortest time between two runs. Default 250. */
  readonly pauseMs?: number | undefined;
}

/**
 * Runs `load` now, every `intervalMs`, and soon after each call of the returned function. Runs never
 * overlap. The pause after one is at least three times its duration, up to the interval, so that a
 * large or busy cluster is asked less often. `load` must handle its own errors.
 */
export function refresher(
  load: () => Promise<void>,
  { intervalMs, pauseMs = 250 }: Pace,
  signal: AbortSignal,
): () => void {
  let wake = new AbortController();
  void (async () => {
    while (!signal.aborted) {
      wake = new AbortController();
      const began = performance.now();
      await load();
      const duration = performance.now() - began;
      const pause = Math.min(intervalMs, Math.max(pauseMs, 3 * duration));
      await sleep(pause, signal);
      await sleep(intervalMs - pause, AbortSignal.any([signal, wake.signal]));
    }
  })();
  return () => wake.abort();
}
