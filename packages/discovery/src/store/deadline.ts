import { abortable, messageOf } from "@flotilla/internal";
import { DiscoveryError } from "../errors.js";

/**
 * Runs a store request with a timeout, as {@link withTimeout} does. Any failure becomes a DiscoveryError
 * `store-unavailable`, with the original error as its cause.
 */
export async function withDeadline<T>(
  timeoutMs: number,
  signal: AbortSignal | undefined,
  call: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  try {
    return await withTimeout(timeoutMs, signal, call);
  } catch (error) {
    const what = `The store is not available: ${messageOf(error)}`;
    throw new DiscoveryError("store-unavailable", what, { cause: error });
  }
}

/** Rejects when `signal` aborts or after `timeoutMs`, even if the call ignores its signal. */
export async function withTimeout<T>(
  timeoutMs: number,
  signal: AbortSignal | undefined,
  call: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const controller = new AbortController();
  const stop = (): void => controller.abort();
  const aborted = (): Error => new Error("aborted");
  const timer = setTimeout(stop, timeoutMs);
  signal?.addEventListener("abort", stop, { once: true });
  if (signal?.aborted === true) stop();
  try {
    if (controller.signal.aborted) throw aborted();
    return await abortable(call(controller.signal), controller.signal, aborted);
  } catch (error) {
    const late = controller.signal.aborted && signal?.aborted !== true;
    throw late
      ? new Error(`no response within ${Math.round(timeoutMs)} ms`, { cause: error })
      : error;
  } finally {
    clearTimeout(timer);
    signal?.removeEventListener("abort", stop);
  }
}

/** Returns the `code` property of any error, if it has one. */
export function codeOf(error: unknown): unknown {
  return typeof error === "object" && error !== null && "code" in error ? error.code : undefined;
}
