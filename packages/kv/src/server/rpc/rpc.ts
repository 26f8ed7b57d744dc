import type { KvError } from "@flotilla/kv-client";
import type { AccessPolicy } from "../../access/types.js";

/**
 * One call, independent of its transport. This module is the interface between the services and a
 * binding (`grpc/`): methods are identified by path, and messages are bytes.
 */
export interface RpcCall {
  /** Aborts when the client cancels or disconnects. Created on first use. */
  readonly signal: AbortSignal;
  /** The common name of the client certificate, if it is used as the user name. */
  readonly commonName: string | undefined;
  /** The limits that the member's authorizer set for the connection; undefined for none. */
  readonly policy: AccessPolicy | undefined;
  /** Where the caller connects from, `host:port`; empty for a Unix socket. */
  readonly address: string;
  /** The first value of a header. */
  metadata(name: string): string | undefined;
}

/** An encoded message. One of many MiB is split into pieces, to avoid copying it whole. */
export type RpcMessage = Uint8Array | readonly Uint8Array[];

export interface UnaryMethod {
  readonly kind: "unary";
  readonly path: string;
  /** Rejections are KvErrors. */
  handle(request: Uint8Array, call: RpcCall): Promise<RpcMessage>;
}

export interface ServerStreamMethod {
  readonly kind: "server-stream";
  readonly path: string;
  handle(request: Uint8Array, call: RpcCall): AsyncIterable<Uint8Array>;
}

/** The server's side of a bidirectional stream, given by the binding. */
export interface RpcStream extends RpcCall {
  /** Always accepts the message. Returns false if the transport is full; wait for `drained`. */
  write(message: Uint8Array): boolean;
  /** Reports the memory that the method holds, so that it can be limited. Call from `message`. */
  keeps(bytes: number): void;
  end(error?: KvError): void;
  /** Pause and resume reading, as backpressure on a client that sends too fast. */
  pause(): void;
  resume(): void;
}

/** The method's side of a stream. Only `message` may throw: a KvError, which ends the stream. */
export interface RpcStreamHandler {
  message(bytes: Uint8Array): void;
  drained(): void;
  /** The client will send no more. */
  halfClosed(): void;
  /** The stream is gone, for whatever reason; called once. */
  closed(): void;
}

export interface BidiMethod {
  readonly kind: "bidi";
  readonly path: string;
  open(stream: RpcStream): RpcStreamHandler;
}

export type RpcMethod = UnaryMethod | ServerStreamMethod | BidiMethod;
