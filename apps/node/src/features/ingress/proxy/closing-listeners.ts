// When a listener closes, the kernel resets the connections that it has not accepted yet. Their clients
// believe that they are connected, and a distant client is in that state for a whole round trip.
import { execFile } from "node:child_process";
import { writeFile } from "node:fs/promises";
import { promisify } from "node:util";
import { sleep } from "@flotilla/internal";

const MIGRATE_REQUESTS = "/proc/sys/net/ipv4/tcp_migrate_req";
const TABLE = "inet flotilla_closing";
/** Longer than the round trip of nearly every client. */
const HANDSHAKE_MS = 500;
/** The refusals end by themselves if the daemon dies. */
const REFUSAL_MS_MAX = 5_000;

/** Makes the kernel give those connections to the listener that a reload opens. It needs Linux 5.14. */
export async function enableListenerHandover(): Promise<void> {
  await writeFile(MIGRATE_REQUESTS, "1").catch(() => undefined);
}

/**
 * Refuses new connections to these ports of the host until it is disposed, and waits for the handshakes
 * that have begun. Their listeners can then close without a reset. It never rejects.
 */
export async function refuseNewConnections(
  ports: readonly number[],
  signal: AbortSignal,
): Promise<AsyncDisposable> {
  const elements = ports.map((port) => `${port} timeout ${REFUSAL_MS_MAX}ms`).join(", ");
  const isRefusing = await runNft(`table ${TABLE} {
    set ports { type inet_service; flags timeout; elements = { ${elements} }; }
    chain input {
      type filter hook input priority filter;
      tcp dport @ports tcp flags & (syn | ack) == syn reject with tcp reset;
    }
  }`);
  if (isRefusing) await sleep(HANDSHAKE_MS, signal);

  return {
    async [Symbol.asyncDispose]() {
      if (isRefusing) await runNft(`delete table ${TABLE}`);
    },
  };
}

/** Tells whether it has succeeded. */
async function runNft(script: string): Promise<boolean> {
  try {
    await promisify(execFile)("nft", [script], { timeout: REFUSAL_MS_MAX });
    return true;
  } catch {
    return false;
  }
}
