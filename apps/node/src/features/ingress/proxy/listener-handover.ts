import { writeFile } from "node:fs/promises";

const MIGRATE_REQUESTS = "/proc/sys/net/ipv4/tcp_migrate_req";

/**
 * Makes the kernel give the connections that a closing listener has not accepted yet to its successor.
 * Caddy replaces its listeners at each reload, which would reset them. It needs root and Linux 5.14.
 */
export async function enableListenerHandover(): Promise<void> {
  await writeFile(MIGRATE_REQUESTS, "1").catch(() => undefined);
}
