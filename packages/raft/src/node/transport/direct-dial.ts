import { connect as connectPlain } from "node:net";
import type { Duplex } from "node:stream";
import { connect as connectTls } from "node:tls";
import { DIRECT_PREFACE, DirectStream } from "./direct-stream.js";
import { hostCheck, type TlsOptions } from "./grpc-service.js";

export interface DirectDialOptions {
  /** A gRPC address: `host:port`, `[ipv6]:port` or `unix:path`. */
  readonly address: string;
  readonly tls: TlsOptions | undefined;
  readonly maxMessageBytes: number;
  readonly keepaliveMs: number;
  /** The first message. Its response is passed to `onReady`. */
  readonly hello: Buffer;
  /** Throws if the peer is not the expected one, which closes the connection. */
  readonly onReady: (answer: Buffer) => void;
  readonly onMessage: (bytes: Buffer) => void;
  readonly onDrain: () => void;
  readonly onClose: () => void;
}

/** Opens a direct connection to a member. */
export function dialDirect(options: DirectDialOptions): DirectStream {
  const { hello, onReady, onMessage, maxMessageBytes, keepaliveMs, onDrain, onClose } = options;
  const socket = connect(options);
  socket.write(DIRECT_PREFACE);
  let isReady = false;
  const stream = new DirectStream({
    socket,
    maxMessageBytes,
    keepaliveMs,
    onMessage: (bytes) => {
      if (isReady) return onMessage(bytes);
      onReady(bytes);
      isReady = true;
    },
    onDrain,
    onClose,
  });
  stream.write(hello);
  return stream;
}

function connect({ address, tls }: DirectDialOptions): Duplex {
  const place = placeOf(address);
  if (!tls) return connectPlain({ ...place, noDelay: true });
  const { ca, cert, key } = tls;
  const socket = connectTls({
    ...place,
    ca: Buffer.from(ca),
    cert: Buffer.from(cert),
    key: Buffer.from(key),
    ...hostCheck(tls),
  });
  return socket.setNoDelay(true);
}

/** Converts a gRPC address to Node's connect options. */
export function placeOf(address: string): { path: string } | { host: string; port: number } {
  if (address.startsWith("unix:")) return { path: address.replace(/^unix:(\/\/(?=\/))?/, "") };
  const colon = address.lastIndexOf(":");
  const host = address.slice(0, colon).replace(/^\[|\]$/g, "");
  return { host, port: Number(address.slice(colon + 1)) };
}
