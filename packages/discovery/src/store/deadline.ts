import { messageOf } from "@flotilla/internal";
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
  const timer = setTimeout(stop, timeoutMs);
  signal?.addEventListener("abort", stop, { once: true });
  if (signal?.aborted === true) stop();
  try {
    return await raceWithAbort(call, controller.signal);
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

async function raceWithAbort<T>(
  call: (signal: AbortSignal) => Promise<T>,
  signal: AbortSignal,
): Promise<T> {
  const { promise, reject } = rejectable();
  const abort = (): void => reject(new Error("aborted"));
  signal.addEventListener("abort", abort, { once: true });
  if (signal.aborted) abort();
  const calling = signal.aborted ? promise : call(signal);
  try {
    return await Promise.race([calling as Promise<T>, promise]);
  } finally {
    signal.removeEventListener("abort", abort);
    // The call may still reject after the abort. Avoid an unhandled rejection.
    calling.catch(() => {});
  }
}

function rejectable(): { promise: Promise<never>; reject: (error: Error) => void } {
  let reject: (error: Error) => void = () => {};
  const promise = new Promise<never>((_, no) => {
    reject = no;
  });
  promise.catch(() => {});
  return { promise, reject };
}

/** Returns the `code` property of any error, if it has one. */
export function codeOf(error: unknown): unknown {
  return typeof error === "object" && error !== null && "code" in error ? error.code : undefined;
}
