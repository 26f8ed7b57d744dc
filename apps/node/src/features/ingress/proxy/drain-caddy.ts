import { sleep } from "@flotilla/internal";
import { hasClientsAt } from "../../../agent/traffic/tcp-sockets.js";
import { withLimit } from "../../../limited.js";
import { loadConfig } from "./caddy-admin.js";
import { bootstrapConfig } from "./caddy-config.js";
import type { ProxyPaths } from "./caddy-unit.js";
import { refuseNewConnections } from "./closing-listeners.js";

/** A WebSocket or an event stream may never end. */
const DRAIN_MS = 15_000;
const POLL_MS = 200;

/** A running Caddy. */
interface Caddy {
  readonly pid: number;
  /** Listen addresses, `[IP]:PORT`. */
  readonly listening: readonly string[];
}

/** Options of {@link drainCaddy}. */
interface DrainOptions {
  /** The daemon may add rules to the host's firewall. */
  readonly mayFilter: boolean;
  readonly closing: AbortSignal;
}

/**
 * Closes Caddy's listeners and idle connections, so that clients turn to other machines, and waits for
 * the requests in progress. After SIGTERM they would get only the 5 s of a unit file that is never
 * replaced, and those that wait at a gate would not learn of their new backend.
 */
export async function drainCaddy(
  { pid, listening }: Caddy,
  paths: ProxyPaths,
  { mayFilter, closing }: DrainOptions,
): Promise<void> {
  const ports = listening.map(portOf);
  // If Caddy listens on one address, another program may have the same port on others.
  const ownPorts = listening.filter((address) => address.startsWith(":")).map(portOf);
  await withLimit(closing, DRAIN_MS, async (signal) => {
    const isFiltered = mayFilter && ownPorts.length > 0;
    await using _refusal = isFiltered ? await refuseNewConnections(ownPorts, signal) : undefined;
    await loadConfig(paths.adminSocket, JSON.stringify(bootstrapConfig(paths)), signal);
    // The listeners close a moment after the load.
    do await sleep(POLL_MS, signal);
    while (!signal.aborted && (await hasClientsAt(pid, ports)));
  });
}

function portOf(address: string): number {
  return Number(address.split(":").at(-1));
}
