import { sleep } from "@flotilla/internal";
import { hasClientsAt } from "../../../agent/tcp-sockets.js";
import { withLimit } from "../../../limited.js";
import { loadConfig } from "./caddy-admin.js";
import { bootstrapConfig } from "./caddy-config.js";
import type { ProxyPaths } from "./caddy-unit.js";

/** A WebSocket or an event stream may never end. */
const DRAIN_MS = 15_000;
const POLL_MS = 200;

/** A running Caddy. */
interface Caddy {
  readonly pid: number;
  /** Listen addresses, `[IP]:PORT`. */
  readonly listening: readonly string[];
}

/**
 * Closes Caddy's listeners and idle connections, so that clients turn to other machines, and waits for
 * the requests in progress. After SIGTERM they would get only the 5 s of a unit file that is never
 * replaced, and those that wait at a gate would not learn of their new backend.
 */
export async function drainCaddy(
  { pid, listening }: Caddy,
  paths: ProxyPaths,
  closing: AbortSignal,
): Promise<void> {
  const ports = listening.map((address) => Number(address.split(":").at(-1)));
  await withLimit(closing, DRAIN_MS, async (signal) => {
    await loadConfig(paths.adminSocket, JSON.stringify(bootstrapConfig(paths)), signal);
    // The listeners close a moment after the load.
    do await sleep(POLL_MS, signal);
    while (!signal.aborted && (await hasClientsAt(pid, ports)));
  });
}
