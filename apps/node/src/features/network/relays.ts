import { messageOf } from "@flotilla/internal";
import { type HostNetwork, withoutRelay } from "@flotilla/network";
import type { Logger } from "pino";
import type { Attachment } from "./attachments.js";

/** Restarts the IPv6 relays of connected containers, if they were killed. Logs each failure. */
export async function restartRelays(
  host: HostNetwork,
  connected: readonly Attachment[],
  log: Logger,
): Promise<void> {
  const relayed = connected.filter(({ ipv6Ports }) => ipv6Ports?.length);
  const stopped = withoutRelay(relayed.map(({ address }) => address));
  const restarts = relayed
    .filter(({ address }) => stopped.includes(address))
    .map(({ unit, address, ipv6Ports = [] }) =>
      host.relayPorts(address, ipv6Ports).then(
        () => log.warn({ unit }, "restarted the relay of IPv6 ports"),
        (error: unknown) =>
          log.error({ unit, reason: messageOf(error) }, "cannot restart the relay of IPv6 ports"),
      ),
    );
  await Promise.all(restarts);
}
