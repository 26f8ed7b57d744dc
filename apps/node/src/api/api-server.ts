import { chmodSync, rmSync } from "node:fs";
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import {
  createServer as createTlsServer,
  type ServerOptions,
  type Server as TlsServer,
} from "node:https";
import { Server as NetServer } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import type { Role } from "@flotilla/client";
import { messageOf } from "@flotilla/internal";
import type { Logger } from "pino";
import { type Address, formatAddress, listen } from "../address.js";
import type { ApiTls } from "../config/api-access.js";
import { NodeError } from "../errors.js";
import { type Authenticator, checkOwnCaller } from "./auth/authenticator.js";
import { type Caller, LOCAL_CALLER } from "./auth/caller.js";
import { bearerToken } from "./auth/tokens.js";
import { BrowserShells, ShellAwareRequest } from "./browser-shells.js";
import { limitConnections } from "./connection-limit.js";
import { beatUntilResponse } from "./heartbeat.js";
import { sendError } from "./http-errors.js";
import type { Allow, Router } from "./router.js";

export interface ApiServerOptions {
  readonly router: Router;
  readonly address: Address;
  /** Also serves that port on 127.0.0.1 if it is free there, with the same TLS and authorization. */
  readonly alsoOnLoopback?: boolean;
  /** Path of the unix socket, for this machine's own user. */
  readonly socket: string;
  /** Enables HTTPS on the TCP address. */
  readonly tls: ApiTls | undefined;
  /** Called for each new connection, so that a renewed certificate is used without a reload. */
  readonly currentTls?: () => ApiTls | undefined;
  /** Authorizes TCP requests. The unix socket needs no authentication. */
  readonly authenticator: Pick<Authenticator, "check">;
  readonly log: Logger;
}

type TcpServer = Server | TlsServer;

/** Linux's limit on the path of a unix socket (unix(7)), including the terminating NUL. */
const SOCKET_PATH_LIMIT = 108;
/** Maximum concurrent connections per listener. Further ones are closed and counted. Each worker keeps one open. */
const CONNECTION_LIMIT = 2_048;
/** Delay before open requests are authorized again, in milliseconds. */
const RECHECK_MS = 50;
/** The interval at which a stream's token is checked, because its expiry changes no record. */
const EXPIRY_CHECK_MS = 1_000;
/** The longest time that a handover waits for changes in progress, in milliseconds. */
const FINISH_MS = 3_000;
const FINISH_POLL_MS = 50;

/**
 * In milliseconds. A request body may stream for as long as a command runs, so readers of short
 * bodies set their own timeout. Without an explicit `headersTimeout`, headers would have no limit
 * either.
 */
const TIMES = { headersTimeout: 60_000, requestTimeout: 0 };

/** Serves the API on a TCP address and a unix socket. */
export class ApiServer implements AsyncDisposable {
  /** Answers a request that has arrived on another unix socket, whose caller `allow` names. Never rejects. */
  readonly handle: (
    request: IncomingMessage,
    response: ServerResponse,
    allow: Allow,
  ) => Promise<void>;
  /** The last one is the listener on loopback. */
  readonly #servers: readonly [tcp: TcpServer, local: Server, ...TcpServer[]];
  readonly #options: ApiServerOptions;
  /** Repeats the authorization of each request that is in progress over TCP. */
  readonly #checks = new Map<ServerResponse, () => void>();
  /** The requests in progress that a client cannot safely repeat. */
  readonly #changes = new Set<ServerResponse>();
  readonly #shells: BrowserShells;
  readonly #createListener: (tls: ApiTls | undefined) => TcpServer;
  readonly #handle: (request: IncomingMessage, response: ServerResponse, allow: Allow) => void;
  #publicOrigin: () => string | undefined = () => undefined;
  #recheck: NodeJS.Timeout | undefined;
  #tls: ApiTls | undefined;
  #address: Address;

  private constructor(options: ApiServerOptions) {
    const { authenticator, tls } = options;
    const handle = async (
      request: IncomingMessage,
      response: ServerResponse,
      allow: Allow,
    ): Promise<void> => {
      // An unhandled error on one response would crash the process.
      response.on("error", (error) => {
        options.log.error(
          { url: request.url, reason: messageOf(error) },
          "cannot send the response",
        );
      });
      if (request.method !== "GET") {
        this.#changes.add(response);
        response.once("close", () => this.#changes.delete(response));
      }
      beatUntilResponse(response);
      try {
        await options.router.handle(request, response, allow);
      } catch (error) {
        options.log.debug({ url: request.url, reason: messageOf(error) }, "request refused");
        sendError(response, error);
      }
    };
    const overTcp = (request: IncomingMessage, response: ServerResponse): void => {
      // Otherwise nginx holds back events, logs and progress until its buffer is full.
      response.setHeader("x-accel-buffering", "no");
      void handle(request, response, (needed) => {
        refusePages(request, this.#publicOrigin());
        const caller = authenticator.check(request, needed);
        this.#keepChecking(response, () => authenticator.check(request, needed));
        return caller;
      });
    };
    this.#createListener = (tls) => {
      const settings = { ...TIMES, IncomingMessage: ShellAwareRequest };
      const server: TcpServer =
        tls === undefined
          ? createServer(settings, overTcp)
          : createTlsServer({ ...settings, ...secure(tls) }, overTcp);
      server.on("upgrade", (request, socket, head) => {
        this.#shells.accept(request, socket, head, this.#publicOrigin()).catch((error: unknown) => {
          options.log.error({ reason: messageOf(error) }, "cannot open a shell for the dashboard");
          socket.destroy();
        });
      });
      server.prependListener("connection", () => this.renew(options.currentTls?.()));
      limitConnections(server, CONNECTION_LIMIT, options.log);
      return server;
    };
    const local = createServer(TIMES, (request, response) => {
      void handle(request, response, () => LOCAL_CALLER);
    });
    this.#handle = handle;
    this.#shells = new BrowserShells(createServer(TIMES, overTcp));
    this.handle = handle;
    this.#tls = tls;
    const loopback = options.alsoOnLoopback ? [this.#createListener(tls)] : [];
    this.#servers = [this.#createListener(tls), local, ...loopback];
    limitConnections(local, CONNECTION_LIMIT, options.log);
    this.#options = options;
    this.#address = options.address;
  }

  static async start(options: ApiServerOptions): Promise<ApiServer> {
    if (Buffer.byteLength(options.socket) >= SOCKET_PATH_LIMIT) {
      throw new NodeError(
        "bad-option",
        `${options.socket}: the path is too long for a unix socket`,
        {
          hint: `give a --data-dir that keeps it under ${SOCKET_PATH_LIMIT} bytes`,
        },
      );
    }
    const server = new ApiServer(options);
    await server.#listen();
    return server;
  }

  /** The bound address. */
  get address(): Address {
    return this.#address;
  }

  /** The bound URL: `http://host:port`, or `https` with TLS. */
  get url(): string {
    return `${this.scheme}://${formatAddress(this.#address)}`;
  }

  get scheme(): "http" | "https" {
    return this.#options.tls === undefined ? "http" : "https";
  }

  /** Returns a further server without TLS, with the authorization of the TCP address. The caller binds and closes it. */
  createPlainListener(): NetServer {
    return this.#createListener(undefined);
  }

  /** Returns a further server on which every request is this user's. The caller binds it to a private socket, and closes it. */
  createListenerFor(user: Caller & { readonly role: Role }): Server {
    return createServer(TIMES, (request, response) => {
      this.#handle(request, response, (needed) => checkOwnCaller(user, needed));
    });
  }

  /** Takes the pages of one more origin for this server's own. A proxy in front of it may change `Host`. */
  usePublicOrigin(current: () => string | undefined): void {
    this.#publicOrigin = current;
  }

  /** Uses this certificate for new connections. A plain HTTP listener is left unchanged. */
  renew(tls: ApiTls | undefined): void {
    if (tls === undefined || tls === this.#tls) return;
    this.#tls = tls;
    for (const server of this.#servers) {
      if ("setSecureContext" in server) server.setSecureContext(secure(tls));
    }
  }

  /** Aborts streaming responses whose caller has lost its access. Calls are coalesced. */
  reauthorize(): void {
    if (this.#checks.size === 0) return;
    this.#recheck ??= setTimeout(() => {
      this.#recheck = undefined;
      for (const response of this.#checks.keys()) this.#checkAgain(response);
    }, RECHECK_MS).unref();
  }

  /** Stops accepting connections, and waits a short time for changes that are in progress. */
  async finishChanges(): Promise<void> {
    // HTTP's own close would also cut connections whose request has not arrived yet.
    for (const server of this.#servers) NetServer.prototype.close.call(server);
    const deadline = performance.now() + FINISH_MS;
    // The first pause lets requests arrive on connections that were just accepted.
    do await sleep(FINISH_POLL_MS);
    while (this.#changes.size > 0 && performance.now() < deadline);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#shells.close();
    await Promise.all(
      this.#servers.map(
        (server) =>
          new Promise<void>((resolve) => {
            server.close(() => resolve());
            server.closeAllConnections();
          }),
      ),
    );
    rmSync(this.#options.socket, { force: true });
  }

  /** Registers the check that is repeated until a response has ended. It replaces an earlier one. */
  #keepChecking(response: ServerResponse, check: () => void): void {
    const isKnown = this.#checks.has(response);
    this.#checks.set(response, check);
    if (isKnown) return;

    const hasToken = bearerToken(response.req) !== undefined;
    const timer = hasToken
      ? setInterval(() => this.#checkAgain(response), EXPIRY_CHECK_MS).unref()
      : undefined;
    response.once("close", () => {
      clearInterval(timer);
      this.#checks.delete(response);
    });
  }

  #checkAgain(response: ServerResponse): void {
    try {
      // Other requests may finish: one of them may be the revocation itself.
      if (response.headersSent && !response.writableEnded) this.#checks.get(response)?.();
    } catch {
      response.destroy();
    }
  }

  async #listen(): Promise<void> {
    const [tcp, local, loopback] = this.#servers;
    this.#address = await listen(tcp, this.#options.address, "listen-api");
    if (loopback !== undefined) {
      // Another program's use of the port must not keep the containers from starting.
      await listen(loopback, { ...this.#address, host: "127.0.0.1" }, "listen-api").catch((error) =>
        this.#options.log.warn({ reason: messageOf(error) }, "cannot serve the API on loopback"),
      );
    }
    // The data directory is locked by this process, so a socket found there has no listener.
    rmSync(this.#options.socket, { force: true });
    await new Promise<void>((resolve, reject) => {
      local.once("error", reject);
      local.listen(this.#options.socket, resolve);
    });
    chmodSync(this.#options.socket, 0o600);
  }
}

/** Client certificates are optional, because a token is enough. */
function secure(tls: ApiTls): ServerOptions {
  return { ...tls, requestCert: tls.ca !== undefined, rejectUnauthorized: false };
}

/**
 * A page sends its Origin with every request that could change something. Only the dashboard's
 * requests pass: they have this server's origin and a token. A browser adds its user's certificate
 * by itself but never a token, so DNS rebinding gains nothing.
 */
function refusePages({ headers }: IncomingMessage, publicOrigin: string | undefined): void {
  const { origin, host, authorization = "" } = headers;
  if (origin === undefined) return;
  const isOwnPage = [`https://${host}`, `http://${host}`, publicOrigin].includes(origin);
  if (isOwnPage && /^Bearer \S+$/i.test(authorization)) return;
  throw new NodeError("forbidden-origin", `requests from a page of ${origin} are refused`, {
    hint: "call the API from a program, without the Origin header",
  });
}
