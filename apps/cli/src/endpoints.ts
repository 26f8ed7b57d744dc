import { statSync } from "node:fs";

/** The default data directory's socket, then the API's default address. */
const SOCKET = "/var/lib/flotilla/api.sock";
const ADDRESS = "http://127.0.0.1:49153";

/**
 * Endpoints with commas between, in the order in which they are tried. By default this machine's own, or that of the
 * tunnel's other end, of which only a try tells whether it has the socket.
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
