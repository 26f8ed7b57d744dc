import { messageOf } from "@flotilla/internal";
import { replaceFile } from "@flotilla/internal/node";
import { NodeError } from "../errors.js";
import type { NodeStore } from "./node-store.js";

/**
 * Saves a snapshot of the whole store, as `flotilla kv save` does. The file has mode 0600, and appears
 * only once it is complete and synced.
 */
export async function saveStore(
  { member, client }: Pick<NodeStore, "member" | "client">,
  file: string,
  signal: AbortSignal,
): Promise<void> {
  // A connection to the own member would need a user while etcd's authentication is on.
  if (member !== undefined) return await replaceFile(file, untilAborted(member.snapshot(), signal));

  let cause: unknown;
  for (const endpoint of client?.endpoints ?? []) {
    try {
      await client?.maintenance.saveSnapshot(endpoint, file, { signal });
      return;
    } catch (error) {
      cause = error;
    }
  }
  throw new NodeError("failed", `cannot save the store: ${messageOf(cause)}`, { cause });
}

async function* untilAborted<T>(chunks: AsyncIterable<T>, signal: AbortSignal): AsyncGenerator<T> {
  for await (const chunk of chunks) {
    signal.throwIfAborted();
    yield chunk;
  }
}
