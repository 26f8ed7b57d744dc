import { setMaxListeners } from "node:events";

/** Returns a signal that aborts with `signal`, or after `ms` milliseconds. */
export function limited(signal: AbortSignal, ms: number): AbortSignal {
  const limit = new AbortController();
  setTimeout(() => limit.abort(timeoutError()), ms).unref();
  const either = AbortSignal.any([signal, limit.signal]);
  // A batch of requests may share it.
  setMaxListeners(0, either);
  return either;
}

/**
 * Runs `work` with a signal like that of {@link limited}, and releases the signal afterwards. Use it for
 * recurring calls: it leaves no timer that wakes the process, and nothing attached to `signal`.
 */
export async function withLimit<T>(
  signal: AbortSignal,
  ms: number,
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  signal.throwIfAborted();
  const limit = new AbortController();
  const timer = setTimeout(() => limit.abort(timeoutError()), ms).unref();
  const abort = (): void => limit.abort(signal.reason);
  signal.addEventListener("abort", abort);
  try {
    return await work(limit.signal);
  } finally {
    clearTimeout(timer);
    signal.removeEventListener("abort", abort);
  }
}

function timeoutError(): DOMException {
  return new DOMException("The operation was aborted due to timeout", "TimeoutError");
}
