import { isIPv6 } from "node:net";
import { DiscoveryError } from "./errors.js";
import { codeOf, messageOf } from "./store/deadline.js";

/** Why a port cannot be listened on, with the port: "address-in-use" or "listen-failed". */
export function listenRefusal(
  error: unknown,
  who: string,
  host: string,
  port: number,
): DiscoveryError {
  const where = `${who} cannot listen on ${isIPv6(host) ? `[${host}]` : host}:${port}`;
  return codeOf(error) === "EADDRINUSE"
    ? new DiscoveryError("address-in-use", `${where}: the address is already in use.`, {
        cause: error,
      })
    : new DiscoveryError("listen-failed", `${where}: ${messageOf(error)}.`, { cause: error });
}
