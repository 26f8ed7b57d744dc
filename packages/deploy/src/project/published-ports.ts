import type { Client, NetworkPorts } from "@flotilla/client";

/** Returns a lookup of a container's published ports. Each has an `ip`, by default its machine's. */
export async function readPorts(
  api: Client,
): Promise<(unit: string, machine: string | undefined) => NetworkPorts[]> {
  const { attachments, machines } = await api.network();
  return (unit, machine) => {
    const address = machines.find((one) => one.machine === machine)?.endpoint ?? "";
    const own = attachments.find((one) => one.unit === unit && one.machine === machine);
    const { ports: ipv4 = [], ipv6Ports = [] } = own ?? {};
    const onlyIpv6 = ipv6Ports.filter(
      ({ host, protocol }) => !ipv4.some((one) => one.host === host && one.protocol === protocol),
    );
    return [
      ...ipv4.map((ports) => ({ ...ports, ip: ports.ip ?? address })),
      ...onlyIpv6.map((ports) => ({ ...ports, ip: `[${ports.ip}]` })),
    ];
  };
}
