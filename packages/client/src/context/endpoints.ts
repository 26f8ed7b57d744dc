import { statSync } from "node:fs";

/** The default data directory's socket, then the API's default address. */
const SOCKET = "/var/lib/flotilla/api.sock";
const ADDRESS = "http://127.0.0.1:49153";

/**
 * Splits a comma-separated list of endpoints, which are tried in order. The default is this
 * machine, or the tunnel's host. Whether that host has the socket is unknown, so both socket and
 * address are tried.
 */
export function endpointsOf(text: string | undefined, tunnel?: string): string[] {
  if (text !== undefined) return text.split(",").map((part) => part.trim());
  if (tunnel !== undefined) return [`unix://${SOCKET}`, ADDRESS];
  return localEndpoints(() => statSync(SOCKET));
}

/**
 * Returns this machine's endpoints, given a function that throws if the socket is not visible. A user who
 * may not enter the data directory tries the socket last, so that a failure names the missing permission.
 */
export function localEndpoints(statSocket: () => unknown): string[] {
  try {
    statSocket();
    return [`unix://${SOCKET}`];
  } catch (error) {
    const isDenied = (error as NodeJS.ErrnoException).code === "EACCES";
    return isDenied ? [ADDRESS, `unix://${SOCKET}`] : [ADDRESS];
  }
}
