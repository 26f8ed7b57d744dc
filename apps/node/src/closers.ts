import type { Logger } from "pino";
import { messageOf } from "./errors.js";

export interface Closer {
  readonly what: string;
  readonly close: () => Promise<void>;
  /** Says farewell in the store: not waited for where the store does not answer. */
  readonly farewell?: boolean;
}

/**
 * Closes all, the last opened first; one that fails does not keep the others open. Farewells are not
 * waited for where the store is away, as when a whole cluster stops at once: leases tell of the end
 * as well.
 */
export async function closeAll(
  closers: Closer[],
  log: Logger,
  storeAnswers: () => Promise<boolean> = async () => false,
): Promise<void> {
  for (let closer = closers.pop(); closer !== undefined; closer = closers.pop()) {
    const { what, close, farewell = false } = closer;
    const closed = close().catch((error: unknown) => {
      log.warn({ what, reason: messageOf(error) }, "shutdown step failed");
    });
    if (!farewell || (await storeAnswers())) await closed;
  }
}
