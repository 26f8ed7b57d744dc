import type { Buffer } from "node:buffer";
import type { AccessPolicy } from "../../access/types.js";
import { encodeHeaders } from "../http2/hpack/encoder.js";
import type { ServerStream, StreamHandler } from "../http2/server-stream.js";
import type { RpcCall } from "../rpc/rpc.js";
import { framed } from "./messages.js";
import { checkEncoding, timeoutOf } from "./request.js";
import { CallError, errorHeaders, HEADERS, trailersOf } from "./status.js";

const HEADERS_BLOCK = encodeHeaders(HEADERS);
const DONE_BLOCK = encodeHeaders({ "grpc-status": "0" });

/** The client identity shared by a connection's calls. */
export interface CallOrigin {
  /** The common name of the client certificate, if it is used as the user name. */
  readonly commonName: string | undefined;
  readonly policy?: AccessPolicy | undefined;
  /** `host:port`; empty for a Unix socket. */
  readonly address: string;
}

/** Base class for a gRPC call on an HTTP/2 stream. */
export abstract class GrpcCall implements RpcCall, StreamHandler {
  protected readonly stream: ServerStream;
  readonly #origin: CallOrigin;
  #controller: AbortController | null = null;
  #deadline: NodeJS.Timeout | null = null;
  #isOver = false;

  constructor(stream: ServerStream, origin: CallOrigin) {
    this.stream = stream;
    this.#origin = origin;
    stream.handler = this;
  }

  get commonName(): string | undefined {
    return this.#origin.commonName;
  }

  get policy(): AccessPolicy | undefined {
    return this.#origin.policy;
  }

  get address(): string {
    return this.#origin.address;
  }

  get signal(): AbortSignal {
    if (this.#controller === null) {
      this.#controller = new AbortController();
      if (this.stream.isClosed) this.#controller.abort();
    }
    return this.#controller.signal;
  }

  metadata(name: string): string | undefined {
    return this.stream.headers.get(name);
  }

  /** True once nothing can be written: the call has ended or the client has gone. */
  get over(): boolean {
    return this.#isOver || this.stream.isClosed;
  }

  /** Validates the headers and starts the call. Errors are sent to the client. */
  start(): void {
    try {
      const { headers } = this.stream;
      checkEncoding(headers);
      this.#watchDeadline(timeoutOf(headers));
      this.serve();
    } catch (error) {
      this.fail(error);
    }
  }

  /** Ends the call with its only message. */
  answer(message: Uint8Array): void {
    if (this.over) return;
    this.#isOver = true;
    this.stream.answer(HEADERS_BLOCK, framed(message), DONE_BLOCK);
  }

  /** Ends the call after all written messages. */
  finish(): void {
    if (this.over) return;
    this.begin();
    this.#isOver = true;
    this.stream.end(DONE_BLOCK);
  }

  fail(error: unknown): void {
    if (this.over) return;
    this.#isOver = true;
    if (this.stream.hasBegun) this.stream.end(encodeHeaders(trailersOf(error)));
    else this.stream.respondOnly(errorHeaders(error));
  }

  /** Hook that runs once the headers are validated, before any data arrives. */
  protected serve(): void {}

  abstract data(chunk: Buffer): void;
  abstract ended(): void;
  abstract drained(): void;

  closed(): void {
    if (this.#deadline !== null) clearTimeout(this.#deadline);
    this.#controller?.abort();
  }

  protected begin(): void {
    this.stream.respond(HEADERS_BLOCK);
  }

  #watchDeadline(timeoutMs: number | null): void {
    if (timeoutMs === null) return;
    // Create the error lazily: capturing a stack is too costly for every call.
    const expire = (): void =>
      this.fail(new CallError("DeadlineExceeded", "context deadline exceeded"));
    this.#deadline = setTimeout(expire, timeoutMs).unref();
  }
}
