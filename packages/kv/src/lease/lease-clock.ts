/** A longer gap between two clock readings counts as a stall. It equals two expiry checks. */
const STEP_MAX_MS = 500;

/**
 * A monotonic clock for leases that pauses while the process is stalled (SIGSTOP, suspend, a
 * blocked event loop). A stall advances it by half a second at most. With a plain clock, all leases
 * would expire when a stalled leader resumes, although their holders could not renew them. The
 * clock must be read more often than every half second, which the expiry checks do.
 */
export function leaseClock(monotonicMs: () => number): () => number {
  let last = monotonicMs();
  let time = 0;
  return () => {
    const now = monotonicMs();
    time += Math.min(now - last, STEP_MAX_MS);
    last = now;
    return time;
  };
}
