import { once } from "node:events";
import { connect } from "node:net";
import { pipeline } from "node:stream/promises";
import { watchPeer } from "@flotilla/client/internal";
import type { LocalSupervisor } from "@flotilla/supervisor";
import { bodyOf } from "../../../api/job-stream.js";
import { letClientClose } from "../../../api/lingering-close.js";
import type { Call } from "../../../api/router.js";
import { unitName } from "../../../api/unit-routes.js";
import { NodeError } from "../../../errors.js";
import { limited } from "../../../limited.js";

/** Below the 5 s that another machine waits for the response. */
const CONNECT_MS = 3_000;

/** Joins a request and its response to a TCP connection to a container on this machine. */
export async function connectToPort(
  { request, response, parameters, query, signal }: Call,
  supervisor: Pick<LocalSupervisor, "peek">,
): Promise<void> {
  const { name } = unitName(parameters);
  const port = Number(query.get("port"));
  if (!Number.isInteger(port) || port < 1 || port > 65_535) {
    throw new NodeError("bad-request", "port: expected a number from 1 to 65535");
  }
  const { mainPid = 0, address } = supervisor.peek?.(name) ?? {};
  // Another container may have the address of a stopped one.
  if (mainPid === 0) throw new NodeError("not-launched", `unit ${name} is not running`);
  if (address === undefined) {
    throw new NodeError("bad-request", `unit ${name} has no address on the container network`, {
      hint: "only a container that joins a network has ports to forward",
    });
  }
  const socket = connect({ host: address, port, noDelay: true, allowHalfOpen: true });
  try {
    await once(socket, "connect", { signal: limited(signal, CONNECT_MS) }).catch((error: Error) => {
      throw new NodeError("not-launched", `${name} accepts no connection on port ${port}`, {
        cause: error,
        hint: "the program must listen on that port on all addresses, not only on 127.0.0.1",
      });
    });
    watchPeer(request.socket);
    letClientClose(response);
    response.writeHead(200, { "content-type": "application/octet-stream" }).flushHeaders();
    // An orderly close would pass for the end of the upload.
    signal.addEventListener("abort", () => socket.writableEnded || socket.resetAndDestroy());
    // A failure in this direction also ends the other one.
    pipeline(bodyOf(request), socket).catch(() => undefined);
    await pipeline(socket, response);
  } finally {
    socket.destroy();
  }
}
