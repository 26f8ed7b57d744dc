import { type IncomingMessage, type ServerResponse, STATUS_CODES } from "node:http";
import type { JsonObject, JsonValue } from "@bufbuild/protobuf";
import type { StatusName } from "@flotilla/kv-client";
import { KvError } from "@flotilla/kv-client";
import { policyOf } from "../../access/connection-gate.js";
import type { AccessPolicy } from "../../access/types.js";
import type { Limits } from "../backend.js";
import { toKvError } from "../backend.js";
import { callerAddress } from "../client-port/listen.js";
import type { RpcCall, RpcMethod, RpcStream, RpcStreamHandler } from "../rpc/rpc.js";
import { Slots } from "../slots.js";
import { JsonDocuments } from "./json-documents.js";
import { decodedPieces, decodeResponse, encodeRequest, malformedJson } from "./json-messages.js";
import { jsonOfPieces } from "./json-pieces.js";
import { type GatewayRoute, gatewayRoutes } from "./routes.js";

const PREFIX = /^\/v3(?:beta|alpha)?(?=\/)/;
/** grpc-gateway's mapping of each status to a gRPC code and an HTTP status. */
const STATUS: Readonly<Record<StatusName, readonly [grpc: number, http: number]>> = {
  Cancelled: [1, 408],
  Unknown: [2, 500],
  InvalidArgument: [3, 400],
  DeadlineExceeded: [4, 504],
  NotFound: [5, 404],
  PermissionDenied: [7, 403],
  ResourceExhausted: [8, 429],
  FailedPrecondition: [9, 412],
  OutOfRange: [11, 400],
  Unimplemented: [12, 501],
  Internal: [13, 500],
  Unavailable: [14, 503],
  DataLoss: [15, 500],
  Unauthenticated: [16, 401],
};
/** Allowance for base64 and field names, which make JSON larger than protobuf. */
const JSON_FACTOR = 2;
/** Memory limit per stream. The gateway has no per-connection accounting. */
const KEPT_BYTES_MAX = 16 * 1024 * 1024;

/**
 * etcd's JSON gateway. `POST /v3/…` takes and returns a JSON object, with bytes in base64 and
 * 64-bit integers as strings. Streams return one `{"result":…}` per line. Client certificates do
 * not identify users here.
 */
export class Gateway {
  readonly #methods: ReadonlyMap<string, RpcMethod>;
  readonly #routes = gatewayRoutes();
  readonly #maxLength: number;
  readonly #slots: Slots | null;

  constructor(methods: readonly RpcMethod[], limits: Limits) {
    this.#methods = new Map(methods.map((method) => [method.path, method]));
    this.#maxLength = JSON_FACTOR * limits.maxRequestBytes;
    const { maxConcurrentStreams } = limits;
    this.#slots = maxConcurrentStreams === null ? null : new Slots(maxConcurrentStreams);
  }

  /** Handles the request and returns true if the path belongs to the gateway. */
  handle(request: IncomingMessage, response: ServerResponse, path: string): boolean {
    const prefix = PREFIX.exec(path)?.[0];
    if (prefix === undefined) return false;
    const route = this.#routes.get(path.slice(prefix.length));
    const method = route === undefined ? undefined : this.#methods.get(route.rpc);
    if (route === undefined || method === undefined || request.method !== "POST") {
      const found = route !== undefined;
      answerError(response, new KvError("internal", found ? "Method Not Allowed" : "Not Found"), [
        found ? 12 : 5,
        found ? 405 : 404,
      ]);
      return true;
    }
    void this.#serve(request, response, route, method);
    return true;
  }

  async #serve(
    request: IncomingMessage,
    response: ServerResponse,
    route: GatewayRoute,
    method: RpcMethod,
  ): Promise<void> {
    const call = new HttpCall(request, response);
    let release: (() => void) | undefined;
    try {
      release = await this.#slots?.take(call.signal);
      if (method.kind === "bidi") await this.#stream(call, route, method);
      else await this.#single(call, route, method);
    } catch (error) {
      const failure = toKvError(error);
      // A malformed request opens no stream, so it gets a unary error.
      if (method.kind === "unary" || failure.code === "bad-json") call.fail(failure);
      else call.failStream(failure);
    } finally {
      release?.();
    }
  }

  async #single(
    call: HttpCall,
    route: GatewayRoute,
    method: Exclude<RpcMethod, { kind: "bidi" }>,
  ): Promise<void> {
    const body = await readBody(call.request, this.#maxLength);
    const message = encodeRequest(route, body.trim() === "" ? "{}" : body);
    if (method.kind === "unary") {
      const answer = await method.handle(message, call);
      if (answer instanceof Uint8Array) call.answer(decodeResponse(route, answer));
      else await call.answerPieces(decodedPieces(route, answer));
      return;
    }
    for await (const bytes of method.handle(message, call)) {
      if (call.signal.aborted) return;
      await call.line(decodeResponse(route, bytes));
    }
    call.response.end();
  }

  async #stream(
    call: HttpCall,
    route: GatewayRoute,
    method: Extract<RpcMethod, { kind: "bidi" }>,
  ): Promise<void> {
    const stream = new HttpStream(call, route);
    const handler = method.open(stream);
    call.response.on("drain", () => handler.drained());
    try {
      // The server may end the stream while the client is still sending the body.
      await Promise.race([this.#requests(call.request, route, stream, handler), stream.ended]);
      await stream.ended;
    } finally {
      handler.closed();
    }
  }

  /** Passes the body's requests to the handler, with backpressure. */
  async #requests(
    body: IncomingMessage,
    route: GatewayRoute,
    stream: HttpStream,
    handler: RpcStreamHandler,
  ): Promise<void> {
    const documents = new JsonDocuments(this.#maxLength);
    body.setEncoding("utf8");
    for await (const chunk of body as AsyncIterable<string>) {
      for (const document of documents.push(chunk)) {
        while (stream.isHeld) await stream.change();
        if (stream.isOver) return;
        handler.message(encodeRequest(route, document));
      }
    }
    if (stream.isOver) return;
    if (documents.isCut) throw malformedJson("unexpected end of JSON input");
    handler.halfClosed();
  }
}

/** Adapts an HTTP request to an {@link RpcCall}. */
export class HttpCall implements RpcCall {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  readonly signal: AbortSignal;
  /** The gateway identifies clients only by token. */
  readonly commonName: undefined;
  readonly policy: AccessPolicy | undefined;

  constructor(request: IncomingMessage, response: ServerResponse) {
    this.request = request;
    this.response = response;
    this.policy = policyOf(request.socket);
    const controller = new AbortController();
    this.signal = controller.signal;
    response.once("close", () => controller.abort());
    // A client disconnect aborts the call. It is not a server error.
    request.on("error", () => controller.abort());
    response.on("error", () => controller.abort());
  }

  get address(): string {
    return callerAddress(this.request.socket);
  }

  metadata(name: string): string | undefined {
    const value = this.request.headers[name] ?? this.request.headers[`grpc-metadata-${name}`];
    return Array.isArray(value) ? value[0] : value;
  }

  answer(body: JsonValue): void {
    this.response.writeHead(200, { "content-type": "application/json" });
    this.response.end(JSON.stringify(body));
  }

  /** Writes a large response, one piece per event loop turn, with backpressure. */
  async answerPieces(pieces: Iterable<JsonObject>): Promise<void> {
    this.response.writeHead(200, { "content-type": "application/json" });
    for (const text of jsonOfPieces(pieces)) {
      if (this.signal.aborted) return;
      if (!this.response.write(text)) await this.#room();
      await new Promise(setImmediate);
    }
    this.response.end();
  }

  /** Writes one stream message and resolves when there is room for the next. */
  async line(result: JsonValue): Promise<void> {
    if (!this.write({ result })) await this.#room();
  }

  #room(): Promise<void> {
    return new Promise((resolve) => {
      const go = (): void => {
        this.response.off("drain", go);
        this.response.off("close", go);
        resolve();
      };
      this.response.on("drain", go);
      this.response.on("close", go);
    });
  }

  write(document: JsonValue): boolean {
    if (!this.response.headersSent) {
      this.response.writeHead(200, { "content-type": "application/json" });
    }
    return this.response.write(`${JSON.stringify(document)}\n`);
  }

  fail(error: KvError): void {
    if (this.response.headersSent) this.failStream(error);
    else answerError(this.response, error, STATUS[error.status]);
  }

  /** Reports an error in grpc-gateway's stream format, even if no message was sent yet. */
  failStream({ status, message }: KvError): void {
    const [grpc, http] = STATUS[status];
    if (!this.response.headersSent) {
      this.response.writeHead(http, { "content-type": "application/json" });
    }
    const reason = STATUS_CODES[http] ?? "";
    this.write({ error: { grpc_code: grpc, http_code: http, message, http_status: reason } });
    this.response.end();
  }
}

/** A bidirectional stream over one HTTP request. */
class HttpStream implements RpcStream {
  readonly signal: AbortSignal;
  readonly commonName: undefined;
  /** Resolves when either side has ended. */
  readonly ended: Promise<void>;
  readonly #call: HttpCall;
  readonly #route: GatewayRoute;
  #isOver = false;
  #isPaused = false;
  #changed: () => void = () => {};
  #finish: () => void = () => {};

  constructor(call: HttpCall, route: GatewayRoute) {
    this.#call = call;
    this.#route = route;
    this.signal = call.signal;
    this.ended = new Promise((resolve) => {
      this.#finish = () => {
        this.#isOver = true;
        this.#changed();
        resolve();
      };
    });
    call.signal.addEventListener("abort", () => this.#finish(), { once: true });
    call.response.on("drain", () => this.#changed());
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  /** True while reading is paused. Responses would pile up for a client that does not read. */
  get isHeld(): boolean {
    return !this.#isOver && (this.#isPaused || this.#call.response.writableNeedDrain);
  }

  /** Resolves when `isHeld` may have changed. */
  change(): Promise<void> {
    return new Promise((resolve) => {
      this.#changed = resolve;
    });
  }

  get policy(): AccessPolicy | undefined {
    return this.#call.policy;
  }

  get address(): string {
    return this.#call.address;
  }

  metadata(name: string): string | undefined {
    return this.#call.metadata(name);
  }

  write(message: Uint8Array): boolean {
    if (this.#isOver) return false;
    return this.#call.write({ result: decodeResponse(this.#route, message) });
  }

  keeps(bytes: number): void {
    if (bytes > KEPT_BYTES_MAX) this.end(new KvError("too-many-requests"));
  }

  end(error?: KvError): void {
    if (this.#isOver) return;
    if (error === undefined) this.#call.response.end();
    else this.#call.failStream(error);
    this.#finish();
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    this.#changed();
  }
}

export async function readBody(request: IncomingMessage, maxLength: number): Promise<string> {
  request.setEncoding("utf8");
  let body = "";
  for await (const chunk of request as AsyncIterable<string>) {
    body += chunk;
    if (body.length > maxLength) throw new KvError("request-too-large");
  }
  return body;
}

function answerError(
  response: ServerResponse,
  { message }: KvError,
  [code, http]: readonly [grpc: number, http: number],
): void {
  response.writeHead(http, { "content-type": "application/json" });
  response.end(JSON.stringify({ error: message, message, code }));
}
