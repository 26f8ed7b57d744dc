/** Resolves after `ms` milliseconds, or as soon as the signal aborts. Never rejects. */
export function sleep(ms: number, signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal.aborted) return resolve();
    const done = (): void => {
      clearTimeout(timer);
      signal.removeEventListener("abort", done);
      resolve();
    };
    const timer = setTimeout(done, ms);
    signal.addEventListener("abort", done);
  });
}

/**
 * Settles as `work` does, or rejects as soon as the signal aborts. The work itself continues, and a
 * later failure of it is ignored. `failure` makes the error; the default is the signal's reason.
 */
export function abortable<T>(
  work: Promise<T>,
  signal: AbortSignal | undefined,
  failure?: () => unknown,
): Promise<T> {
  if (signal === undefined) return work;
  return new Promise((resolve, reject) => {
    const abort = (): void => reject(failure ? failure() : signal.reason);
    if (signal.aborted) abort();
    else signal.addEventListener("abort", abort, { once: true });
    work.finally(() => signal.removeEventListener("abort", abort)).then(resolve, reject);
  });
}

const sourcesOf = new WeakMap<AbortSignal, readonly AbortSignal[]>();

/**
 * Returns a signal that aborts when any of `signals` does. Use it in place of `AbortSignal.any`, whose
 * result does not keep its sources alive: Node can then collect an `AbortSignal.timeout` among them,
 * which never fires. Any signal from a caller may be such a timeout.
 */
export function anySignal(signals: readonly (AbortSignal | undefined)[]): AbortSignal {
  const sources = signals.filter((signal) => signal !== undefined);
  const combined = AbortSignal.any(sources);
  sourcesOf.set(combined, sources);
  return combined;
}
