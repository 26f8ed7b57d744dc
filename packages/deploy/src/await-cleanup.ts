import { abortable } from "@flotilla/internal";

/** The cluster itself ends the reservation and the place in the queue that are left after this time. */
const CLEANUP_MS = 3_000;

/** Waits for `work`. Once `signal` has aborted, it waits only a few seconds more, and then rejects with its reason. */
export async function awaitCleanup<T>(work: Promise<T>, signal: AbortSignal): Promise<T> {
  try {
    return await abortable(work, signal);
  } catch (error) {
    // Work that has failed by itself has settled, so this waits only after an abort.
    let timer: NodeJS.Timeout | undefined;
    const timeout = new Promise((resolve) => {
      timer = setTimeout(resolve, CLEANUP_MS);
    });
    await Promise.race([work.catch(() => undefined), timeout]);
    clearTimeout(timer);
    throw error;
  }
}
