/** How many times longer than usual things may take, on a machine with other work: `PATIENCE=5`. */
export const PATIENCE: number = Math.max(1, Number(process.env["PATIENCE"]) || 1);

export interface WaitOptions {
  /** 60,000 by default, times {@link PATIENCE}: it ends what hangs, not what is slow. */
  readonly timeoutMs?: number;
  /** Between two tries, 50 by default. */
  readonly intervalMs?: number;
}

/**
 * Asks until the answer is neither undefined, null nor false, and gives it. A try that throws
 * counts as "not yet"; its error is the cause of the time-out's.
 */
export async function waitFor<T>(
  what: string,
  ask: () => Promise<T | undefined | null | false> | T | undefined | null | false,
  { timeoutMs = 60_000 * PATIENCE, intervalMs = 50 }: WaitOptions = {},
): Promise<T> {
  const deadline = performance.now() + timeoutMs;
  let cause: unknown;
  for (;;) {
    try {
      const answer = await ask();
      if (answer !== undefined && answer !== null && answer !== false) return answer;
    } catch (error) {
      cause = error;
    }
    if (performance.now() > deadline) {
      throw new Error(`waited ${timeoutMs} ms in vain for: ${what}`, { cause });
    }
    await new Promise((resolve) => setTimeout(resolve, intervalMs));
  }
}
