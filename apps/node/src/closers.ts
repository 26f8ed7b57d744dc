import { messageOf } from "@flotilla/internal";
import type { Logger } from "pino";

export interface Closer {
  readonly what: string;
  readonly close: () => Promise<void>;
  /** Deregisters from the store. Not awaited if the store does not answer. */
  readonly needsStore?: boolean;
}

/**
 * Closes in reverse order of opening; one failure does not keep the rest open. `needsStore` closers
 * are not awaited if the store is unavailable, as when a whole cluster stops at once: lease expiry
 * has the same effect.
 */
export async function closeAll(
  closers: Closer[],
  log: Logger,
  storeAnswers: () => Promise<boolean> = async () => false,
): Promise<void> {
  for (let closer = closers.pop(); closer !== undefined; closer = closers.pop()) {
    const { what, close, needsStore = false } = closer;
    const closed = close().catch((error: unknown) => {
      log.warn({ what, reason: messageOf(error) }, "shutdown step failed");
    });
    if (!needsStore || (await storeAnswers())) await closed;
  }
}
