import { connect } from "node:net";
import { pipeline } from "node:stream/promises";
import { messageOf } from "@flotilla/internal";
import { CliError } from "../errors.js";
import { standardInput } from "../standard-streams.js";

/**
 * `flotilla fd-forward`: connects standard input and output to a unix socket, for fleetctl's
 * tunnels. It returns when the socket's peer has finished writing, even if standard input is still
 * open.
 */
export async function fdForward(path: string): Promise<void> {
  const socket = connect({ path, allowHalfOpen: true });
  const input = standardInput();
  try {
    // The second pipeline reports socket errors too.
    void pipeline(input, socket).catch(() => undefined);
    await pipeline(socket, process.stdout);
  } catch (error) {
    throw new CliError(`${path}: ${messageOf(error)}`, { cause: error });
  } finally {
    input.destroy();
  }
}
