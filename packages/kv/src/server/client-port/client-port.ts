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

/** A connection that says nothing for so long is closed, milliseconds. */
const SILENCE_MS = 30_000;

/** How HTTP/2 begins, and what members say to each other: a method that HTTP/1 will never have. */
const NOT_HTTP1 = PREFACE.subarray(0, 4);

/** A connection from a machine that is gone without a word does not stay for ever. */
const ALIVE = { keepAlive: true, keepAliveInitialDelay: 30_000 };

/** Connections that wait for {@link ClientPort.open}; more are closed at once. */
const WAITING_MAX = 1_024;

export interface ClientPortHandlers {
  /** Takes over an HTTP/2 connection, of the client whose certificate has this common name. */
  readonly http2: (connection: Duplex, commonName: string | null) => void;
  /** Answers HTTP/1 requests. */
  readonly http1: RequestListener;
  /** Takes a connection whose certificate is not let in; it is cut without. */
  readonly refused?: (connection: Socket, why: string) => void;
  /** Called before a connection is served. Resolves to why it is refused, or to null. */
  readonly admit?: (connection: Socket) => Promise<string | null>;
}

/**
 * One port for gRPC and plain HTTP, as etcd's: a connection's first bytes tell which it speaks.
 */
export class ClientPort {
  readonly #servers: NetServer[] = [];
  readonly #sockets = new Set<Socket>();
  /** Connections that came before {@link open}, each with what serves it. */
  readonly #waiting = new Map<Socket, (socket: Socket) => void>();
  readonly #connectionsMax: number;
  #handlers: ClientPortHandlers | undefined;
  #http1: Server | undefined;

  /** Connections beyond so many at a time are closed at once. */
  constructor(connectionsMax: number) {
    this.#connectionsMax = connectionsMax;
  }

  /** Serves the connections that waited, and those to come. */
  open(handlers: ClientPortHandlers): void {
    this.#handlers = handlers;
    this.#http1 = createHttpServer(handlers.http1);
    // It never listens by itself, and only then looks for requests that trickle in: it times them out.
    this.#http1.emit("listening");
    for (const [socket, serve] of this.#waiting) serve(socket);
    this.#waiting.clear();
  }

  /**
   * Takes the address, so that it is known and nobody else's, before there is anything to serve:
   * connections wait for {@link open}. Resolves to the port; rejects with Node's error.
   */
  async listen(place: Place, identity: ServerIdentity | null = null): Promise<number> {
    const serve = identity === null ? this.#servePlain : this.#serveTls(identity);
    const server = createServer({ noDelay: true, pauseOnConnect: true, ...ALIVE }, (socket) => {
      this.#accept(socket, serve);
    });
    this.#servers.push(server);
    return await listenOn(server, place);
  }

  /** Accepts nothing more. */
  close(): void {
    for (const server of this.#servers) server.close();
    this.#http1?.close();
  }

  /** Cuts every connection. */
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
      // gRPC's clients speak nothing but h2; who could do both (curl, a browser) wants the plain routes.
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
    // A handshake that fails is the client's affair: it is told by an alert.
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
    // Until somebody takes the connection over, its end is nobody's event.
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
  // A subject with several is a list, and names nobody.
  return typeof subject?.CN === "string" && subject.CN !== "" ? subject.CN : undefined;
}
