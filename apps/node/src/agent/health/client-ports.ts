import { isFixedPort } from "../traffic/tcp-sockets.js";

/** The TCP ports that a container's clients may use, by the source that names them. */
export interface ClientPorts {
  readonly routed: readonly number[];
  readonly published: readonly number[];
  /** The image's `EXPOSE`. */
  readonly exposed: readonly number[];
  /** The ports on which the container that this one replaces has listened. */
  readonly former: readonly number[];
}

/** How many of the ports that clients will use are open. */
export type Openness = "all" | "some" | "none";

/**
 * Compares the ports on which a container listens for others with those that its clients will use.
 *
 * The temporary servers of the official images open none of them. PostgreSQL, MySQL and MariaDB use a Unix
 * socket, MongoDB and ClickHouse use loopback, and InfluxDB uses a port that its image does not expose.
 */
export function opennessOf(ports: ClientPorts, listening: readonly number[]): Openness {
  const { routed, published, exposed, former } = ports;
  const isOpen = (port: number): boolean => listening.includes(port);
  const areOpen = (list: readonly number[]): boolean => list.length > 0 && list.every(isOpen);

  if (areOpen(routed) || areOpen(former.filter(isFixedPort))) return "all";
  // A route's port is certain to be used, whereas many published and exposed ones never listen.
  if (routed.length > 0) return "none";

  if (published.length + exposed.length === 0) return listening.some(isFixedPort) ? "all" : "none";
  if (areOpen(published.length > 0 ? published : exposed)) return "all";
  return published.some(isOpen) || exposed.some(isOpen) ? "some" : "none";
}

/** Returns the TCP ports among the keys of an image's `ExposedPorts`, such as `80/tcp` or `80`. */
export function exposedTcpPorts(keys: readonly string[]): number[] {
  return keys.flatMap((key) => /^(\d+)(?:\/tcp)?$/i.exec(key)?.[1] ?? []).map(Number);
}
