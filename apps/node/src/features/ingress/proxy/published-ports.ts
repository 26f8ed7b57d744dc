import type { Records } from "../../../state/records.js";

/** A container on this machine, with its published ports. */
export interface Publisher extends Pick<Records["attachment"], "ports"> {
  readonly unit: string;
}

/**
 * Returns the problem if a container publishes one of Caddy's addresses, `[IP]:PORT`. A published port
 * has no socket, so Caddy can listen on it, but gets none of its connections.
 */
export function publishedPortProblem(
  addresses: readonly string[],
  containers: readonly Publisher[],
): Records["ingressProxy"]["problem"] {
  for (const address of addresses) {
    const colon = address.lastIndexOf(":");
    const [own, port] = [address.slice(0, colon), Number(address.slice(colon + 1))];
    const isOnAll = ["", "0.0.0.0", "[::]"].includes(own);
    const takes = ({ ip, host, count, protocol }: Publisher["ports"][number]): boolean => {
      const overlaps = ip === undefined || ip === own || (isOnAll && !ip.startsWith("127."));
      return protocol === "tcp" && overlaps && host <= port && port < host + count;
    };
    const unit = containers.find(({ ports }) => ports.some(takes))?.unit;
    if (unit === undefined) continue;
    // Limited callers see the message, but not the hint.
    return {
      code: "ingress-port-taken",
      message: `ingress does not get the requests to ${address}: a container publishes that port`,
      hint: `give ${unit} a route or another port, or set flotillad's --ingress-http and --ingress-https`,
    };
  }
  return undefined;
}
