import { Buffer } from "node:buffer";
import {
  type ClientHttp2Session,
  type ClientSessionOptions,
  connect,
  constants,
  type IncomingHttpHeaders,
  type SecureClientSessionOptions,
} from "node:http2";
import type { DescMessage, MessageInitShape } from "@bufbuild/protobuf";
import { create, toBinary } from "@bufbuild/protobuf";

/** The result of a call as received on the wire. */
export interface RawAnswer {
  /** gRPC's number; 0 is success. */
  readonly code: number;
  readonly message: string;
  /** Without the frame's head; empty where there was none. */
  readonly body: Buffer;
  /** All that came. */
  readonly messages: readonly Buffer[];
}

/** Sends bytes as they are, which no gRPC library does. */
export class RawGrpc implements AsyncDisposable {
  readonly session: ClientHttp2Session;

  constructor(url: string, options: ClientSessionOptions | SecureClientSessionOptions = {}) {
    this.session = connect(url, options);
    // Calls tell of it.
    this.session.on("error", () => {});
  }

  /** One message, framed. Rejects when the connection or the stream breaks without a status. */
  call(
    path: string,
    message: Uint8Array,
    metadata: Readonly<Record<string, string>> = {},
  ): Promise<RawAnswer> {
    return this.send(path, framed(message), metadata);
  }

  /** Bytes in place of framed messages. */
  send(
    path: string,
    body: Uint8Array,
    metadata: Readonly<Record<string, string>> = {},
  ): Promise<RawAnswer> {
    return new Promise((resolve, reject) => {
      const stream = this.session.request({
        ":method": "POST",
        ":path": path,
        "content-type": "application/grpc",
        te: "trailers",
        ...metadata,
      });
      let headers: IncomingHttpHeaders = {};
      const chunks: Buffer[] = [];
      stream.on("response", (got) => {
        headers = got;
      });
      stream.on("trailers", (got: IncomingHttpHeaders) => {
        headers = { ...headers, ...got };
      });
      stream.on("data", (chunk: Buffer) => chunks.push(chunk));
      stream.on("error", reject);
      stream.on("close", () => {
        const code = headers["grpc-status"];
        if (code === undefined) {
          reject(
            new Error(`${path}: no status (HTTP ${headers[":status"]}, RST ${stream.rstCode})`),
          );
          return;
        }
        const messages = unframed(Buffer.concat(chunks));
        resolve({
          code: Number(code),
          message: decodeURIComponent(String(headers["grpc-message"] ?? "")),
          body: messages[0] ?? Buffer.alloc(0),
          messages,
        });
      });
      stream.end(body);
    });
  }

  /** A message of the API. */
  invoke<S extends DescMessage>(
    path: string,
    schema: S,
    message: MessageInitShape<S>,
    metadata?: Readonly<Record<string, string>>,
  ): Promise<RawAnswer> {
    return this.call(path, toBinary(schema, create(schema, message)), metadata);
  }

  /** Cuts the connection. */
  async [Symbol.asyncDispose](): Promise<void> {
    if (this.session.destroyed) return;
    await new Promise<void>((resolve) => {
      this.session.once("close", () => resolve());
      this.session.destroy(undefined, constants.NGHTTP2_NO_ERROR);
    });
  }
}

/** gRPC's frame: not compressed, four bytes of length. */
export function framed(message: Uint8Array): Buffer {
  const head = Buffer.alloc(5);
  head.writeUInt32BE(message.length, 1);
  return Buffer.concat([head, message]);
}

function unframed(bytes: Buffer): Buffer[] {
  const messages: Buffer[] = [];
  for (let at = 0; at < bytes.length;) {
    const start = at + 5;
    at = start + bytes.readUInt32BE(at + 1);
    messages.push(bytes.subarray(start, at));
  }
  return messages;
}
