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

/**
 * Repeats a call while the cluster is unavailable, for at most a minute after its first failure. If a
 * change may have been carried out and the cluster does not return, it rejects with `uncertain`.
 */
export async function withRetries<T>(
  attempt: () => Promise<T>,
  { isIdempotent = false, signal }: RetryOptions = {},
): Promise<T> {
  let deadline: number | undefined;
  let unanswered: ClientError | undefined;
  for (;;) {
    try {
      return await attempt();
    } catch (error) {
      signal?.throwIfAborted();
      if (!ClientError.is(error)) throw error;
      const isUncertain = hasUnknownOutcome(error);
      const isOutage = error.code === "unreachable" || error.status === 503;
      const mayRepeat = isUncertain ? isIdempotent : isOutage;
      if (!mayRepeat) throw error;

      if (isUncertain) unanswered = error;
      deadline ??= performance.now() + OUTAGE_MS;
      if (performance.now() > deadline) throw unanswered ?? error;
    }
    await sleep(PAUSE_MS);
  }
}

/**
 * Makes a call that is safe to repeat, and repeats it through the outage if its connection dies. If
 * the cluster cannot be reached in the first place, it fails at once.
 */
export async function repeatIfInterrupted<T>(
  attempt: () => Promise<T>,
  options: CallOptions = {},
): Promise<T> {
  try {
    return await attempt();
  } catch (error) {
    options.signal?.throwIfAborted();
    if (!ClientError.is(error) || error.reason !== "connection-lost") throw error;
  }
  return withRetries(attempt, { ...options, isIdempotent: true });
}

/** A worker that loses its connection to the manager knows as little as a client does. */
function hasUnknownOutcome({ code, reason }: ClientError): boolean {
  return code === "uncertain" || (code === "machine-unreachable" && reason === "connection-lost");
}
