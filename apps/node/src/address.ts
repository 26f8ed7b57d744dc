import { lookup } from "node:dns/promises";
import { once } from "node:events";
import type { Server } from "node:net";
import { NodeError } from "./errors.js";

export interface Address {
  readonly host: string;
  readonly port: number;
}

/** Splits `host:port` and strips the brackets from an IPv6 host. */
export function parseAddress(text: string): Address {
  const at = text.lastIndexOf(":");
  return { host: text.slice(0, at).replace(/^\[(.*)\]$/, "$1"), port: Number(text.slice(at + 1)) };
}

export function formatAddress({ host, port }: Address): string {
  return host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`;
}

/** Listens, and gives the address as bound. Rejects with `address-in-use` naming address and option. */
export async function listen(server: Server, address: Address, option: string): Promise<Address> {
  // Later listener errors, such as running out of file descriptors, must not crash the process.
  server.on("error", () => {});
  try {
    // Prefer IPv4, as Go does: on most machines localhost also resolves to ::1.
    const found = await lookup(address.host, { order: "ipv4first" });
    server.listen(address.port, found.address);
    await once(server, "listening");
  } catch (cause) {
    const { code, message } = cause as NodeJS.ErrnoException;
    const what = code === "EADDRINUSE" ? "is in use" : `cannot be used: ${message}`;
    throw new NodeError("address-in-use", `--${option}: ${formatAddress(address)} ${what}`, {
      hint: "stop the process that listens there, or choose another address",
      cause,
    });
  }
  const bound = server.address();
  if (bound === null || typeof bound === "string") return address;
  return { host: address.host, port: bound.port };
}

/**
 * Returns the address to advertise: `told` if set, otherwise the bound address, with `publicIp`
 * replacing a wildcard host.
 */
export function advertised(given: string, bound: Address, publicIp: string): Address {
  if (given !== "") return parseAddress(given);
  const isWildcard = bound.host === "0.0.0.0" || bound.host === "::";
  return isWildcard ? { host: publicIp, port: bound.port } : bound;
}

export function isLoopback(host: string): boolean {
  return host === "localhost" || host === "::1" || host.startsWith("127.");
}
