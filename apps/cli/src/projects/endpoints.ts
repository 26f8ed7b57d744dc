import type { Client, NetworkPorts } from "@flotilla/client";
import { readPorts } from "@flotilla/deploy/internal/light";

/** Returns false for a file without routes, without the cost of parsing it. */
export function mayHaveIngress(content: string): boolean {
  return content.includes("Ingress");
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
