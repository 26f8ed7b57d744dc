import type { UnitModel } from "@flotilla/units";
import { attachmentOf, fixedHostPorts } from "@flotilla/units/internal";
import type { ServiceEndpoint } from "./service-registrar.js";

/**
 * Returns a unit's entry in service discovery. `address` is its address on the container network.
 * A port that is published on the machine is preferred, because clients outside the cluster can
 * reach it. The entry has no `host` if it is the machine's.
 */
export function endpointOf(
  model: UnitModel | undefined,
  address: string | undefined,
  pod: UnitModel | undefined = undefined,
): ServiceEndpoint | undefined {
  const { service, port, protocol = "tcp", serviceConfig: config } = model?.flotilla ?? {};
  if (service === undefined || port === undefined) return undefined;
  const endpoint = { service, port, protocol, ...(config && { config }) };
  if (address === undefined) return endpoint;
  for (const mapping of attachmentOf(pod ?? model)?.publishedPorts ?? []) {
    const { ip = "0.0.0.0", container } = mapping;
    const host = fixedHostPorts(mapping);
    const matches =
      mapping.protocol === protocol && container.first <= port && port <= container.last;
    if (!matches || host === undefined || ip.startsWith("127.") || ip.includes(":")) continue;
    const published = host.first + port - container.first;
    return { ...endpoint, port: published, ...(ip !== "0.0.0.0" && { host: ip }) };
  }
  return { ...endpoint, host: address };
}
