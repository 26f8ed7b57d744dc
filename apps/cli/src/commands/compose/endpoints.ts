import type { Client, NetworkPorts } from "@flotilla/client";
import { loadUnit, parseUnitFile } from "@flotilla/units";

/** Returns the URLs under which the ingress serves a unit. */
export function ingressUrls(unit: string, content: string): string[] {
  if (!content.includes("\nIngress=")) return [];
  const rules = loadUnit(unit, parseUnitFile(content)).unit?.flotilla.ingress ?? [];
  return rules.map(({ host, path, tls }) => `${tls === "off" ? "http" : "https"}://${host}${path}`);
}

/** Returns a lookup of a container's published ports. Each has an `ip`, by default its machine's. */
export async function readPorts(
  api: Client,
): Promise<(unit: string, machine: string | undefined) => NetworkPorts[]> {
  const { attachments, machines } = await api.network();
  return (unit, machine) => {
    const address = machines.find((one) => one.machine === machine)?.endpoint ?? "";
    const own = attachments.find((one) => one.unit === unit && one.machine === machine);
    return (own?.ports ?? []).map((ports) => ({ ...ports, ip: ports.ip ?? address }));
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
