import type { ImageProgress } from "@flotilla/client";
import type { DeployContext } from "./context.js";
import type { Transfer } from "./events.js";

/** Observes one build, pull or copy. */
export interface TransferObserver {
  readonly onProgress: (progress: ImageProgress) => void | Promise<void>;
  /** Passes the upload through, and counts its bytes. */
  readonly count: (upload: AsyncIterable<Uint8Array>) => AsyncIterable<Uint8Array>;
}

/** Runs a transfer, and reports its start, its progress and its end. */
export async function runTransfer<T>(
  { report, signal }: DeployContext,
  transfer: Transfer,
  work: (observer: TransferObserver) => Promise<T>,
): Promise<T> {
  const observer: TransferObserver = {
    onProgress: (progress) => report({ type: "transfer-progress", transfer, progress }),
    async *count(upload) {
      let bytes = 0;
      for await (const chunk of upload) {
        bytes += chunk.length;
        await report({ type: "transfer-sent", transfer, bytes, isComplete: false });
        yield chunk;
      }
      await report({ type: "transfer-sent", transfer, bytes, isComplete: true });
    },
  };

  signal?.throwIfAborted();
  await report({ type: "transfer-started", transfer });
  try {
    return await work(observer);
  } finally {
    await report({ type: "transfer-ended", transfer });
  }
}

/** Returns the handler for a pull's progress. It drops the machine's announcement, which repeats `transfer-started`. */
export function withoutAnnouncement({
  onProgress,
}: TransferObserver): TransferObserver["onProgress"] {
  return async (event) => {
    if (event.type !== "status" || !event.text.startsWith("Pulling ")) await onProgress(event);
  };
}
