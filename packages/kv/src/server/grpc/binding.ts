import type { RequestListener } from "node:http";
import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import { KvError } from "@flotilla/kv-client";
import { type ConnectionGate, policyOf } from "../../access/connection-gate.js";
import { addressOf } from "../../member/options.js";
import type { ServerIdentity } from "../../tls/server-identity.js";
import type { Limits } from "../backend.js";
import { ClientPort } from "../client-port/client-port.js";
import { connectionsMax } from "../client-port/connections-max.js";
import { callerAddress, type Place } from "../client-port/listen.js";
import type { StatusHandler } from "../client-port/status-handler.js";
import { encodeHeaders } from "../http2/hpack/encoder.js";
import { KEEP_ALIVE, type KeepAlive } from "../http2/keep-alive.js";
import { serveStatus } from "../http2/plain-request.js";
import { ServerConnection } from "../http2/server-connection.js";
import type { ServerStream } from "../http2/server-stream.js";
import type { RpcMethod } from "../rpc/rpc.js";
import { BidiCall } from "./bidi-call.js";
import type { CallOrigin } from "./call.js";
import { SharedFrames } from "./messages.js";
import { httpRefusal, unknownPath } from "./request.js";
import { errorHeaders } from "./status.js";
import { UnaryCall } from "./unary-call.js";

/** etcd's allowance for gRPC overhead on top of the maximum request size. */
const OVERHEAD_BYTES = 512 * 1024;
/** Grace period for calls in progress at shutdown. */
const SHUTDOWN_MS = 500;

interface ServeOptions {
  readonly gate?: ConnectionGate | undefined;
  /** Answers GET and HEAD over HTTP/2. */
  readonly status?: StatusHandler;
}

/**
 * A minimal gRPC server for {@link RpcMethod}s, built directly on HTTP/2 streams. It follows
 * doc/PROTOCOL-HTTP2.md in grpc/grpc, and grpc-go where that leaves a choice.
 */
export class GrpcBinding {
  readonly #limits: Limits;
  readonly #keepAlive: KeepAlive;
  readonly #port = new ClientPort(connectionsMax().clients);
  readonly #connections = new Set<ServerConnection>();
  readonly #methods = new Map<string, RpcMethod>();
  readonly #services = new Set<string>();
  readonly #frames = new SharedFrames();
  readonly #kept = { bytes: 0 };
  #status: StatusHandler | undefined;
  #stopping = false;
  #onLastClosed: (() => void) | null = null;

  constructor(limits: Limits, keepAlive: KeepAlive = KEEP_ALIVE) {
    this.#limits = limits;
    this.#keepAlive = keepAlive;
  }

  /**
   * Binds an address and resolves to the port. Connections wait for {@link serve}. Rejects with
   * KvError `unavailable`, naming the address.
   */
  async listen(place: Place, identity: ServerIdentity | null = null): Promise<number> {
    try {
      return await this.#port.listen(place, identity);
    } catch (error) {
      throw cannotListen("clients", addressOf(place), error as Error);
    }
  }

  serve(
    methods: readonly RpcMethod[],
    http1: RequestListener,
    { gate, status }: ServeOptions = {},
  ): void {
    this.#status = status;
    for (const method of methods) {
      this.#methods.set(method.path, method);
      this.#services.add(method.path.slice(1, method.path.lastIndexOf("/")));
    }
    const http2 = (socket: Duplex, name: string | null): void => this.#connect(socket, name);
    const admit = async (socket: Socket): Promise<null> => {
      await gate?.admit(socket, "client");
      return null;
    };
    this.#port.open({ http2, http1, ...(gate && { admit }) });
  }

  /** Gives calls in progress a short grace period, then destroys the connections. */
  async stop(): Promise<void> {
    this.#stopping = true;
    this.#port.close();
    for (const connection of [...this.#connections]) connection.close();
    if (this.#connections.size > 0) await this.#untilClosed();
    for (const connection of this.#connections) connection.destroy();
    this.#port.destroy();
  }

  /** Resolves when the last connection has closed, or after `SHUTDOWN_MS`. */
  async #untilClosed(): Promise<void> {
    await new Promise<void>((resolve) => {
      const late = setTimeout(resolve, SHUTDOWN_MS);
      this.#onLastClosed = () => {
        clearTimeout(late);
        resolve();
      };
    });
  }

  #connect(socket: Duplex, commonName: string | null): void {
    if (this.#stopping || socket.destroyed) {
      socket.destroy();
      return;
    }
    const origin = {
      commonName: commonName ?? undefined,
      address: callerAddress(socket),
      policy: policyOf(socket),
    };
    const connection = new ServerConnection(socket, {
      kept: this.#kept,
      keepAlive: this.#keepAlive,
      maxConcurrentStreams: this.#limits.maxConcurrentStreams,
      onStream: (stream) => this.#call(stream, origin),
      onClosed: () => {
        this.#connections.delete(connection);
        if (this.#connections.size === 0) this.#onLastClosed?.();
      },
    });
    this.#connections.add(connection);
  }

  #call(stream: ServerStream, origin: CallOrigin): void {
    const { headers } = stream;
    const isRead = headers.method === "GET" || headers.method === "HEAD";
    if (isRead && this.#status !== undefined && !this.#methods.has(headers.path)) {
      void serveStatus(stream, this.#status, origin.policy);
      return;
    }
    const refusal = httpRefusal(headers);
    if (refusal !== null) {
      stream.respondOnly(encodeHeaders({ ":status": String(refusal) }));
      return;
    }
    const method = this.#methods.get(headers.path);
    const maxBytes = this.#limits.maxRequestBytes + OVERHEAD_BYTES;
    if (method === undefined) {
      stream.respondOnly(errorHeaders(unknownPath(headers.path, this.#services)));
    } else if (method.kind === "bidi") {
      new BidiCall(stream, origin, { method, maxBytes, frames: this.#frames }).start();
    } else new UnaryCall(stream, origin, method, maxBytes).start();
  }
}

/** Returns the error for an address that cannot be bound. */
export function cannotListen(audience: string, address: string, cause: Error): KvError {
  const inUse = cause.message.includes("EADDRINUSE");
  const why = inUse ? "the address is in use" : cause.message;
  return new KvError("unavailable", `cannot listen for ${audience} on ${address}: ${why}`, {
    cause,
  });
}
