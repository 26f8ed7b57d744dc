import { isIPv6 } from "node:net";
import { messageOf } from "@flotilla/internal";
import { DiscoveryError } from "./errors.js";
import { codeOf } from "./store/deadline.js";

/** Converts a listen error to "address-in-use" or "listen-failed", with the address. */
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
