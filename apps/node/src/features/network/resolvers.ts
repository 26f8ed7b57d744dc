import { DNS_PORT } from "@flotilla/network/internal";
import { isFromCompose } from "../../state/units/unit-models.js";

/** It leads to the machine's name server, which must not forward to itself. */
const DOCKER_RESOLVER = "127.0.0.11";

const isLoopback = (server: string): boolean => /^127(?:\.\d+){3}$/.test(server);

/** Returns the name server that a Compose service runs itself: as in Docker, its loopback is its own. */
export function loopbackResolver(servers: readonly string[], content: string): string | undefined {
  if (!isFromCompose(content)) return undefined;
  return servers.find((server) => isLoopback(server) && server !== DOCKER_RESOLVER);
}

/** Returns the servers of DNS= as the machine reaches them, for the container with this address. */
export function reachableResolvers(
  servers: readonly string[],
  content: string,
  address: string,
): readonly string[] {
  if (!servers.some(isLoopback) || !isFromCompose(content)) return servers;
  const own = loopbackResolver(servers, content);
  return servers.flatMap((server) =>
    server === own ? `${address}:${DNS_PORT}` : isLoopback(server) ? [] : server,
  );
}
