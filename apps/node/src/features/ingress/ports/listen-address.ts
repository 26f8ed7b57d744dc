import { once } from "node:events";
import { createServer } from "node:net";
import { messageOf } from "@flotilla/internal";
import type { PortClaim } from "@flotilla/scheduler";
import type { Records } from "../../../state/records.js";

/** The reason why a machine's Caddy does not serve, and the fix. */
export type ProxyProblem = NonNullable<Records["ingressProxy"]["problem"]>;

/** The part of a hint that moves ingress to other ports. */
export const OTHER_PORTS: string =
  "set flotillad's --ingress-http and --ingress-https, or --ingress=false";

/** Splits one of Caddy's addresses, `[IP]:PORT`. The host is empty if it names none. */
export function splitAddress(address: string): { readonly host: string; readonly port: number } {
  const colon = address.lastIndexOf(":");
  const host = address.slice(0, colon).replace(/^\[|\]$/g, "");
  return { host, port: Number(address.slice(colon + 1)) };
}

/** Tells whether one of a unit's ports keeps it and Caddy from sharing a machine. */
export function claimsAddress(claims: readonly PortClaim[], address: string): boolean {
  const { host, port } = splitAddress(address);
  const isOnAll = ["", "0.0.0.0", "::"].includes(host);
  return claims.some(({ ip, first, last, protocol }) => {
    const sharesAddress = isOnAll || ip === undefined || ip === host;
    return protocol === "tcp" && sharesAddress && first <= port && port <= last;
  });
}

/** Returns the problem of the first address on which this machine cannot listen now. */
export async function bindProblem(addresses: readonly string[]): Promise<ProxyProblem | undefined> {
  for (const address of addresses) {
    const problem = await tryToListen(address);
    if (problem !== undefined) return problem;
  }
  return undefined;
}

async function tryToListen(address: string): Promise<ProxyProblem | undefined> {
  const { host, port } = splitAddress(address);
  const server = createServer((socket) => socket.destroy());
  try {
    server.listen({ port, ...(host && { host }) });
    await once(server, "listening");
    await once(server.close(), "close");
    return undefined;
  } catch (error) {
    const isTaken = (error as NodeJS.ErrnoException).code === "EADDRINUSE";
    return {
      code: isTaken ? "ingress-port-taken" : "ingress-config-failed",
      message: `ingress cannot listen on ${address}: ${isTaken ? "the port is in use" : messageOf(error)}`,
      hint: isTaken ? `stop the other server, or ${OTHER_PORTS}` : OTHER_PORTS,
    };
  }
}
