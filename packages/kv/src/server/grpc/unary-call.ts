import type { Buffer } from "node:buffer";
import type { ServerStream } from "../http2/server-stream.js";
import type { RpcMessage, ServerStreamMethod, UnaryMethod } from "../rpc/rpc.js";
import { type CallOrigin, GrpcCall } from "./call.js";
import { framed, framePrefix, MessageReader } from "./messages.js";
import { usesGzip } from "./request.js";
import { CallError } from "./status.js";

/** A call with a single request: unary or server-streaming. */
export class UnaryCall extends GrpcCall {
  readonly #method: UnaryMethod | ServerStreamMethod;
  readonly #reader: MessageReader;
  #request: Buffer | null = null;
  /** Called when the write queue has drained or the client has gone. */
  #room: (() => void) | null = null;

  constructor(
    stream: ServerStream,
    origin: CallOrigin,
    method: UnaryMethod | ServerStreamMethod,
    maxBytes: number,
  ) {
    super(stream, origin);
    this.#method = method;
    this.#reader = new MessageReader(maxBytes, usesGzip(stream.headers));
  }

  data(chunk: Buffer): void {
    if (this.over) return;
    try {
      this.#reader.push(chunk);
      this.#request ??= this.#reader.next();
      if (this.#request !== null && this.#reader.bytes > 0) {
        throw new CallError("Internal", "more than one request");
      }
      this.stream.keptBytes = this.#request?.length ?? this.#reader.bytes;
      this.stream.consumed(chunk.length);
    } catch (error) {
      this.fail(error);
    }
  }

  /** Runs the method once the request is complete and the client has half-closed. */
  ended(): void {
    if (this.over) return;
    const method = this.#method;
    const request = this.#request;
    if (request === null) this.fail(new CallError("Internal", "the request is incomplete"));
    else if (method.kind === "unary") this.#serve(method, request);
    else void this.#serveAll(method, request);
  }

  drained(): void {
    this.#room?.();
  }

  override closed(): void {
    super.closed();
    this.#room?.();
  }

  #serve(method: UnaryMethod, request: Buffer): void {
    let answer: Promise<RpcMessage>;
    try {
      answer = method.handle(request, this);
    } catch (error) {
      this.fail(error);
      return;
    }
    answer.then(
      (message) => {
        if (message instanceof Uint8Array) this.answer(message);
        else void this.#answerInPieces(message);
      },
      (error: unknown) => this.fail(error),
    );
  }

  /** Writes a large message with backpressure, so that it is not buffered a second time. */
  async #answerInPieces(pieces: readonly Uint8Array[]): Promise<void> {
    // The client may have gone while the response was computed.
    if (this.over) return;
    this.begin();
    for (const piece of [framePrefix(pieces), ...pieces]) {
      if (this.over) return;
      await this.#write(piece);
    }
    this.finish();
  }

  async #serveAll(method: ServerStreamMethod, request: Buffer): Promise<void> {
    try {
      for await (const message of method.handle(request, this)) {
        if (this.over) return;
        this.begin();
        await this.#write(framed(message));
      }
      this.finish();
    } catch (error) {
      this.fail(error);
    }
  }

  /** Resolves when the bytes have been sent or the client has gone. */
  async #write(bytes: Uint8Array): Promise<void> {
    this.stream.write(bytes);
    if (this.stream.queuedBytes === 0) return;
    await new Promise<void>((resolve) => {
      this.#room = resolve;
    });
    this.#room = null;
  }
}
