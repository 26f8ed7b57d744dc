import { connect } from "node:net";
import { pipeline } from "node:stream/promises";
import { messageOf } from "@flotilla/internal";
import { CliError } from "../errors.js";

/**
 * `flotilla fd-forward`: connects standard input and output to a unix socket, for fleetctl's
 * tunnels. It returns when the socket's peer has finished writing, even if standard input is still
 * open.
 */
export async function fdForward(path: string): Promise<void> {
  const socket = connect({ path, allowHalfOpen: true });
  try {
    // The second pipeline reports socket errors too.
    void pipeline(process.stdin, socket).catch(() => undefined);
    await pipeline(socket, process.stdout);
  } catch (error) {
    throw new CliError(`${path}: ${messageOf(error)}`, { cause: error });
  } finally {
    process.stdin.destroy();
  }
}
