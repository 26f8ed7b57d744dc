import type { Buffer } from "node:buffer";
import { createServer as createHttpServer, type RequestListener, type Server } from "node:http";
import { createServer, type Server as NetServer, type Socket } from "node:net";
import type { Duplex } from "node:stream";
import {
  createServer as createTlsServer,
  type TLSSocket,
  type Server as TlsServer,
} from "node:tls";
import type { ServerIdentity } from "../../tls/server-identity.js";
import { PREFACE } from "../http2/protocol.js";
import { listenOn, type Place } from "./listen.js";

/** A new connection that sends nothing for this long is closed. */
const SILENCE_MS = 30_000;

/** The start of the HTTP/2 preface, which peers send too. It is never an HTTP/1 method. */
const NOT_HTTP1 = PREFACE.subarray(0, 4);

/** TCP keep-alive, so that connections from dead machines are eventually closed. */
const ALIVE = { keepAlive: true, keepAliveInitialDelay: 30_000 };

/** Connections that wait for {@link ClientPort.open}; more are closed at once. */
const WAITING_MAX = 1_024;

export interface ClientPortHandlers {
  /** Takes over an HTTP/2 connection. `commonName` comes from the client certificate. */
  readonly http2: (connection: Duplex, commonName: string | null) => void;
  /** Answers HTTP/1 requests. */
  readonly http1: RequestListener;
  /** Takes over a rejected connection. Without this handler, the connection is destroyed. */
  readonly refused?: (connection: Socket, why: string) => void;
  /** Called before a connection is served. Resolves to why it is refused, or to null. */
  readonly admit?: (connection: Socket) => Promise<string | null>;
}

/**
 * Serves gRPC and HTTP/1 on one port, like etcd. A connection's first bytes select the protocol.
 */
export class ClientPort {
  readonly #servers: NetServer[] = [];
  readonly #sockets = new Set<Socket>();
  /** Connections accepted before {@link open}, each with its handler. */
  readonly #waiting = new Map<Socket, (socket: Socket) => void>();
  readonly #connectionsMax: number;
  #handlers: ClientPortHandlers | undefined;
  #http1: Server | undefined;

  /** Connections beyond `connectionsMax` are closed immediately. */
  constructor(connectionsMax: number) {
    this.#connectionsMax = connectionsMax;
  }

  /** Starts serving waiting and future connections. */
  open(handlers: ClientPortHandlers): void {
    this.#handlers = handlers;
    this.#http1 = createHttpServer(handlers.http1);
    // This server never listens itself, but it times out slow requests only after this event.
    this.#http1.emit("listening");
    for (const [socket, serve] of this.#waiting) serve(socket);
    this.#waiting.clear();
  }

  /**
   * Binds the address early, to reserve it and learn the port. Connections wait for {@link open}.
   * Resolves to the port, or rejects with Node's error.
   */
  async listen(place: Place, identity: ServerIdentity | null = null): Promise<number> {
    const serve = identity === null ? this.#servePlain : this.#serveTls(identity);
    const server = createServer({ noDelay: true, pauseOnConnect: true, ...ALIVE }, (socket) => {
      this.#accept(socket, serve);
    });
    this.#servers.push(server);
    return await listenOn(server, place);
  }

  /** Stops accepting connections. */
  close(): void {
    for (const server of this.#servers) server.close();
    this.#http1?.close();
  }

  /** Destroys every connection. */
  destroy(): void {
    this.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  #accept(socket: Socket, serve: (socket: Socket) => void): void {
    const isWaiting = this.#handlers === undefined;
    const isFull = this.#sockets.size >= this.#connectionsMax;
    if (isFull || (isWaiting && this.#waiting.size >= WAITING_MAX)) {
      socket.destroy();
      return;
    }
    this.#sockets.add(socket);
    socket.once("close", () => {
      this.#sockets.delete(socket);
      this.#waiting.delete(socket);
    });
    if (isWaiting) this.#waiting.set(socket, serve);
    else serve(socket);
  }

  readonly #servePlain = (socket: Socket): void => {
    this.#listenTo(socket, (first) => this.#admit(socket, first, null));
  };

  /** Connections go through a TLS server that never listens by itself. */
  #serveTls(identity: ServerIdentity): (socket: Socket) => void {
    let shown = identity.options;
    const server: TlsServer = createTlsServer({
      ...shown,
      // gRPC clients offer only h2. Clients that offer both (curl, browsers) want the HTTP routes.
      ALPNProtocols: ["http/1.1", "h2"],
      handshakeTimeout: SILENCE_MS,
    });
    server.on("secureConnection", (socket) => {
      const refusal = identity.refuses(socket);
      if (refusal !== null) {
        if (this.#handlers?.refused === undefined) socket.destroy();
        else this.#handlers.refused(socket, refusal);
        return;
      }
      const name = identity.namesUsers ? commonNameOf(socket) : undefined;
      this.#listenTo(socket, (first) => this.#admit(socket, first, name ?? null));
    });
    // The client learns of a failed handshake from the TLS alert.
    server.on("tlsClientError", (_error, socket) => socket.destroy());
    return (socket) => {
      const { options } = identity;
      if (options !== shown) server.setSecureContext(options);
      shown = options;
      server.emit("connection", socket);
    };
  }

  #listenTo(socket: Socket, route: (first: Buffer) => void): void {
    const silence = setTimeout(() => socket.destroy(), SILENCE_MS);
    const gone = (): void => clearTimeout(silence);
    socket.once("close", gone);
    // Ignore socket errors until a handler takes over the connection.
    const ignore = (): void => {};
    socket.on("error", ignore);
    socket.once("data", (first: Buffer) => {
      clearTimeout(silence);
      socket.off("close", gone);
      socket.pause();
      route(first);
      socket.off("error", ignore);
    });
    socket.resume();
  }

  #admit(socket: Socket, first: Buffer, commonName: string | null): void {
    const known = Math.min(first.length, NOT_HTTP1.length);
    const isHttp2 = first.subarray(0, known).equals(NOT_HTTP1.subarray(0, known));
    socket.unshift(first);
    const { admit, refused } = this.#handlers ?? {};
    if (admit === undefined) {
      this.#route(socket, isHttp2, commonName);
      return;
    }
    socket.on("error", () => {});
    admit(socket)
      .then((refusal) => {
        if (socket.destroyed) return;
        if (refusal === null) this.#route(socket, isHttp2, commonName);
        else if (isHttp2 && refused !== undefined) refused(socket, refusal);
        else refuseHttp1(socket, refusal);
      })
      .catch(() => socket.destroy());
  }

  #route(socket: Socket, isHttp2: boolean, commonName: string | null): void {
    if (isHttp2) this.#handlers?.http2(socket, commonName);
    else {
      this.#http1?.emit("connection", socket);
      socket.resume();
    }
  }
}

function refuseHttp1(socket: Socket, why: string): void {
  socket.resume();
  const body = JSON.stringify({ code: "permission-denied", message: why });
  const head = "HTTP/1.1 403 Forbidden\r\ncontent-type: application/json\r\nconnection: close";
  socket.write(`${head}\r\n\r\n${body}`, () => socket.destroySoon());
}

function commonNameOf(socket: TLSSocket): string | undefined {
  const { subject } = socket.getPeerCertificate();
  // Several common names are returned as an array, and identify no user.
  return typeof subject?.CN === "string" && subject.CN !== "" ? subject.CN : undefined;
}
