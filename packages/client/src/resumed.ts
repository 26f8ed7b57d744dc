import { setTimeout as sleep } from "node:timers/promises";
import { ClientError } from "./errors.js";

/** The delay between reconnection attempts. */
const PAUSE_MS = 500;
/** The number of consecutive failed attempts after which the stream fails: about half a minute. */
const ATTEMPTS_MAX = 60;

/** A stream that can be resumed on a new connection. */
export interface Resumable<T> {
  /**
   * Opens the stream after the last item read. Yielding undefined signals a response that has no
   * new item yet.
   */
  readonly open: () => AsyncGenerator<T | undefined>;
  /** The stream never ends normally, so an end counts as a lost connection. */
  readonly endless: boolean;
  /** The codes of transient errors, which are retried without a limit. */
  readonly passing?: readonly string[];
  readonly signal: AbortSignal | undefined;
}

/**
 * Reads a stream, and reopens it if its node goes away or is still starting. An error before the
 * first response is not retried.
 */
export async function* resumed<T>(stream: Resumable<T>): AsyncGenerator<T> {
  const { open, endless, passing = [], signal } = stream;
  let begun = false;
  for (let attempt = 1; ; attempt++) {
    try {
      for await (const each of open()) {
        begun = true;
        attempt = 0;
        if (each !== undefined) yield each;
      }
      if (!endless) return;
    } catch (error) {
      signal?.throwIfAborted();
      if (!begun || !ClientError.is(error)) throw error;
      const isAway = ["unreachable", "store-unavailable"].includes(error.code);
      if (passing.includes(error.code)) attempt = 0;
      else if (!isAway || attempt >= ATTEMPTS_MAX) throw error;
    }
    await sleep(PAUSE_MS, undefined, signal === undefined ? {} : { signal });
  }
}
