import { randomBytes } from "node:crypto";
import { type ClientRequest, type OutgoingHttpHeaders, request } from "node:http";
import { HOST_NAME } from "./writes.js";

/** The connections that stay open during an operation. */
export const LONG_KINDS = ["WebSocket", "event stream", "upload"] as const;
type LongKind = (typeof LONG_KINDS)[number];

/** A long connection has opened, or has failed. */
export interface LongEvent {
  readonly kind: LongKind;
  /** Undefined if it has opened. */
  readonly failure?: string;
}

const RECONNECT_MS = 1_000;
/** 10 kB a second, for longer than any operation. */
const UPLOAD = { chunkBytes: 1_000, intervalMs: 100, totalBytes: 100_000_000 };

/** Gets the changes of one connection. It may fail in several ways at once. */
interface Listener {
  opened(): void;
  failed(reason: unknown): void;
}

const OPEN: Record<LongKind, (address: string, listener: Listener) => ClientRequest> = {
  WebSocket: openWebSocket,
  "event stream": openEventStream,
  upload: openUpload,
};

/** Keeps one connection open until the process exits. After a failure it uses the next address. */
export function keepOpen(
  kind: LongKind,
  addresses: readonly string[],
  report: (event: LongEvent) => void,
): void {
  const [address = "", ...others] = addresses;
  let hasFailed = false;
  function failed(reason: unknown): void {
    if (hasFailed) return;
    hasFailed = true;
    connection.destroy();
    report({ kind, failure: String(reason) });
    setTimeout(() => keepOpen(kind, [...others, address], report), RECONNECT_MS);
  }
  const connection = OPEN[kind](address, { opened: () => report({ kind }), failed });
  connection.on("error", failed);
}

function send(
  host: string,
  method: string,
  path: string,
  headers: OutgoingHttpHeaders,
): ClientRequest {
  return request({ host, method, path, agent: false, headers: { Host: HOST_NAME, ...headers } });
}

function openWebSocket(address: string, { opened, failed }: Listener): ClientRequest {
  const connection = send(address, "GET", "/socket", {
    Connection: "Upgrade",
    Upgrade: "websocket",
    "Sec-WebSocket-Version": 13,
    "Sec-WebSocket-Key": randomBytes(16).toString("base64"),
  });
  connection.on("response", ({ statusCode }) => failed(statusCode));
  connection.on("upgrade", (_, socket) => {
    socket.once("data", opened);
    socket.on("error", failed);
    socket.on("close", () => failed("closed"));
  });
  return connection.end();
}

function openEventStream(address: string, { opened, failed }: Listener): ClientRequest {
  const connection = send(address, "GET", "/events", { Accept: "text/event-stream" });
  connection.on("response", (response) => {
    if (response.statusCode !== 200) return failed(response.statusCode);
    response.once("data", opened);
    response.on("close", () => failed("closed"));
  });
  return connection.end();
}

function openUpload(address: string, { opened, failed }: Listener): ClientRequest {
  const connection = send(address, "PUT", "/upload", { "Content-Length": UPLOAD.totalBytes });
  const chunk = Buffer.alloc(UPLOAD.chunkBytes);
  const timer = setInterval(() => connection.write(chunk), UPLOAD.intervalMs);
  connection.on("close", () => clearInterval(timer));
  connection.on("socket", (socket) => socket.once("connect", opened));
  connection.on("response", ({ statusCode }) => failed(statusCode));
  return connection;
}
