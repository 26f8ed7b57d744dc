import type { Client, NetworkPorts } from "@flotilla/client";

/** Returns false for a file without routes, without the cost of parsing it. */
export function mayHaveIngress(content: string): boolean {
  return content.includes("Ingress");
}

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

/** Returns a lookup of the host ports of a container, such as `10.0.0.2:8080->80/tcp`. */
export async function publishedPorts(
  api: Client,
): Promise<(unit: string, machine: string | undefined) => string[]> {
  const portsOf = await readPorts(api);
  return (unit, machine) => portsOf(unit, machine).map(portsText);
}

/** Formats ports from {@link readPorts}. */
export function portsText({ ip, host, container, count, protocol }: NetworkPorts): string {
  const range = (first: number): string =>
    count > 1 ? `${first}-${first + count - 1}` : `${first}`;
  return `${ip}:${range(host)}->${range(container)}/${protocol}`;
}
