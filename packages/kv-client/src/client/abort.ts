import { addAbortListener, setMaxListeners } from "node:events";
import { abortable } from "@flotilla/internal";
import { KvError } from "../api/errors.js";
import type { CallFailure } from "./call-failure.js";

/** Returns the failure for an aborted call. `before` is the error of the previous attempt. */
export function aborted(signal: AbortSignal | undefined, before?: KvError): CallFailure {
  const why = before === undefined ? "" : `: ${before.message}`;
  const error = new KvError("cancelled", `the call was aborted${why}`, { cause: signal?.reason });
  return { error, unexecuted: false, endpointDown: false, permanent: true };
}

/** Disables Node's listener leak warning: any number of calls and watches may share a signal. */
export function allowManyListeners(signal: AbortSignal): void {
  try {
    setMaxListeners(0, signal);
  } catch {
    // The signal is not Node's own, as in tests with a DOM. Such signals do not warn.
  }
}

/** Waits for a shared promise, but rejects with {@link aborted} if the signal aborts first. */
export async function unlessAborted<T>(
  shared: Promise<T>,
  signal: AbortSignal | undefined,
): Promise<T> {
  if (signal === undefined) return await shared;
  allowManyListeners(signal);
  return await abortable(shared, signal, () => aborted(signal));
}

/**
 * Runs `act` with a signal that aborts when any of `signals` does. It avoids AbortSignal.any, whose
 * result stays in memory while it has a listener and a source lives.
 */
export async function untilAny<T>(
  signals: readonly (AbortSignal | undefined)[],
  act: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const ending = new AbortController();
  const given = signals.filter((signal) => signal !== undefined);
  const end = (): void => ending.abort(given.find(({ aborted }) => aborted)?.reason);
  using links = new DisposableStack();
  for (const signal of given) {
    allowManyListeners(signal);
    if (signal.aborted) end();
    else links.use(addAbortListener(signal, end));
  }
  return await act(ending.signal);
}
