import { setTimeout as sleep } from "node:timers/promises";
import type { CallOptions } from "./call.js";
import { ClientError } from "./errors.js";

/** How long the API may be unavailable, as during a restart of flotillad. */
const OUTAGE_MS = 60_000;
const PAUSE_MS = 200;

/** Options of `withRetries`. */
export interface RetryOptions extends CallOptions {
  /** Also repeats a change whose outcome is unknown. Set it only if a repetition changes nothing. */
  readonly isIdempotent?: boolean;
}

/** Repeats a call while the cluster is unavailable, for at most a minute. */
export async function withRetries<T>(
  attempt: () => Promise<T>,
  { isIdempotent = false, signal }: RetryOptions = {},
): Promise<T> {
  const deadline = performance.now() + OUTAGE_MS;
  for (;;) {
    try {
      return await attempt();
    } catch (error) {
      signal?.throwIfAborted();
      if (!ClientError.is(error) || performance.now() > deadline) throw error;
      const isOutage = error.code === "unreachable" || error.status === 503;
      const isRepeatable = isIdempotent && error.code === "uncertain";
      if (!isOutage && !isRepeatable) throw error;
    }
    await sleep(PAUSE_MS);
  }
}
