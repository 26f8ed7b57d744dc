import { performServerHandshake, type ServerHttp2Stream } from "node:http2";
import type { Duplex } from "node:stream";

/** Time that a rejected peer gets to close the connection. */
const LINGER_MS = 2_000;
const UNAUTHENTICATED = "16";

/** Fails every call on an HTTP/2 connection with the reason for its rejection, then closes it. */
export function refuseConnection(connection: Duplex, why: string): void {
  const session = performServerHandshake(connection);
  const timer = setTimeout(() => session.destroy(), LINGER_MS).unref();
  session.once("close", () => clearTimeout(timer));
  session.on("error", () => {});
  session.on("stream", (stream: ServerHttp2Stream) => {
    stream.on("error", () => {});
    stream.resume();
    stream.respond(
      {
        ":status": 200,
        "content-type": "application/grpc",
        "grpc-status": UNAUTHENTICATED,
        "grpc-message": encodeURI(why),
      },
      { endStream: true },
    );
  });
}
