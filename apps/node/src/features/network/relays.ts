import { type HostNetwork, withoutRelay } from "@flotilla/network";
import type { Logger } from "pino";
import { backgroundTask } from "../../background-task.js";
import type { Attachment } from "./attachments.js";

/** Restarts the IPv6 relays of connected containers, if they were killed. Never rejects. */
export async function restartRelays(
  host: HostNetwork,
  connected: readonly Attachment[],
  log: Logger,
): Promise<void> {
  const relayed = connected.filter(({ ipv6Ports }) => ipv6Ports?.length);
  const stopped = withoutRelay(relayed.map(({ address }) => address));
  const restarts = relayed
    .filter(({ address }) => stopped.includes(address))
    .map(async ({ unit, address, ipv6Ports = [] }) => {
      await host.relayPorts(address, ipv6Ports);
      log.warn({ unit }, "restarted the relay of IPv6 ports");
    });

  // They are one task, so that the finding of a container that has gone does not stay.
  await Promise.allSettled(restarts);
  await backgroundTask(log, "restart the relay of IPv6 ports").watch(Promise.all(restarts));
}
