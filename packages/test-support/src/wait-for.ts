/** The timeout multiplier for a loaded machine, such as `PATIENCE=5`. */
export const PATIENCE: number = Math.max(1, Number(process.env["PATIENCE"]) || 1);

const PAUSE_MS_MIN = 50;
const PAUSE_MS_MAX = 500;

export interface WaitOptions {
  /**
   * Default: 60,000 times {@link PATIENCE}. It is generous, because it should catch hangs and not
   * slowness.
   */
  readonly timeoutMs?: number;
  /**
   * A fixed delay between attempts, for a state that passes quickly or a wait that is measured.
   * Default: a tenth of the time waited so far, from 50 to 500.
   */
  readonly intervalMs?: number;
}

/**
 * Returns the delay before the next attempt: a tenth of the time waited so far, from 50 to 500 ms. A
 * long wait thus leaves the CPU to the work that it waits for, and ends at most a tenth later.
 */
function pauseAfter(waitedMs: number): number {
  return Math.min(Math.max(waitedMs / 10, PAUSE_MS_MIN), PAUSE_MS_MAX);
}

/**
 * Polls until `ask` returns something other than undefined, null or false, and returns that. An
 * attempt that throws is retried, and its error becomes the `cause` of the timeout error.
 */
export async function waitFor<T>(
  what: string,
  ask: () => Promise<T | undefined | null | false> | T | undefined | null | false,
  { timeoutMs = 60_000 * PATIENCE, intervalMs }: WaitOptions = {},
): Promise<T> {
  const start = performance.now();
  let cause: unknown;
  for (;;) {
    try {
      const answer = await ask();
      if (answer !== undefined && answer !== null && answer !== false) return answer;
    } catch (error) {
      cause = error;
    }
    const waitedMs = performance.now() - start;
    if (waitedMs > timeoutMs) {
      throw new Error(`waited ${timeoutMs} ms in vain for: ${what}`, { cause });
    }
    await new Promise((resolve) => setTimeout(resolve, intervalMs ?? pauseAfter(waitedMs)));
  }
}
