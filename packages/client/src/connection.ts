import http, { type ClientRequest, type IncomingMessage, type RequestOptions } from "node:http";
import type { OnReadOpts, Socket } from "node:net";
import { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { setImmediate } from "node:timers/promises";
import type { SecureContextOptions } from "node:tls";
import { CA_HEADER } from "./api/ca-rotation.js";
import { HEARTBEAT_OPTION, SILENCE_MS } from "./api/heartbeat.js";
import { type Endpoint, parseEndpoints } from "./endpoint.js";
import { ClientError } from "./errors.js";
import { watchConnection } from "./heartbeat.js";
import { reasonOf, unreachableHint } from "./unreachable-hint.js";

/**
 * TLS settings in PEM format: the CA that verifies the nodes, and the client's certificate and key.
 */
export type TlsOptions = Pick<SecureContextOptions, "ca" | "cert" | "key">;

/** The endpoints and credentials of a client. */
export interface ConnectionOptions {
  /** `http://HOST:PORT`, `https://HOST:PORT` or `unix:///PATH`, tried in this order. */
  readonly endpoints: readonly string[];
  /** An API token. Unix sockets need none. */
  readonly token?: string | undefined;
  readonly tls?: TlsOptions;
  /** Further headers for every request. */
  readonly headers?: Readonly<Record<string, string>>;
  /** The time limit for a response to begin, in milliseconds. Default: 10,000. */
  readonly timeoutMs?: number;
  /**
   * Lets reads share connections, which saves their TCP and TLS handshakes. A change always gets a
   * new connection, so that a failure to connect proves that it was not sent.
   */
  readonly keepAlive?: boolean;
  /** Maps an endpoint to the one to connect to instead, such as the local end of a tunnel. */
  readonly reach?: (endpoint: Endpoint) => Promise<Endpoint>;
  /**
   * Called if a response comes from a node that has lost the store, because no other endpoint has it.
   * `isPartial` means that the node has restarted since, and knows only its own units.
   */
  readonly onStale?: (stale: { readonly endpoint: string; readonly isPartial: boolean }) => void;
  /** Called with the value of the header `flotilla-ca` if a response has it. */
  readonly onCa?: (header: string) => void;
}

/** The response header of a node that has lost the store. Its value is `old` or `partial`. */
export const STALE_HEADER = "flotilla-stale";

/** An HTTP request to a node. */
export interface Request {
  readonly method: string;
  /** The path, including the query string. */
  readonly path: string;
  readonly body?: unknown;
  /** Values to send as lines of JSON once the response has begun. The body is the first line. */
  readonly following?: AsyncIterable<unknown> | undefined;
  /**
   * Raw bytes to send once the response has begun, after the body's line if there is a body. If reading them
   * fails, so does the response.
   */
  readonly upload?: AsyncIterable<Uint8Array> | undefined;
  readonly headers?: Readonly<Record<string, string>>;
  readonly timeoutMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
  /** An error status to treat as a normal response. */
  readonly accept?: number | undefined;
  /** The response may be huge. It gets a connection of its own, which is read in larger pieces. */
  readonly isBulk?: boolean;
  /** It changes nothing, so it may be repeated and may share a connection. Default: only for GET. */
  readonly isRead?: boolean;
}

/** A request that no node has seen, so that another may be asked. */
class NotSent extends Error {}

/** A node has lost the store. It was given no change, so another may be asked. */
class NoStore extends Error {}

/** A kept connection was closed by the node, or by a proxy, before it answered. */
class Closed extends Error {}

/** A working connection has died, as opposed to one that the node has turned away. */
class Lost extends Error {}

/** A timer with a longer delay fires at once. */
const TIMER_MS_MAX = 2 ** 31 - 1;
/** More than a socket usually holds. */
const BULK_READ_BYTES = 512 * 1024;
/** How long an idle connection is kept, in milliseconds. Nodes close it after 5 s. */
const IDLE_MS = 2_000;
/** A body up to this length fits in a Unix socket's buffer. */
const ONE_WRITE_CHARS = 65_536;
/** The time limit of a health check. After it, the next endpoint is tried. */
const HEALTH_MS = 2_000;
/** How long a read may go unanswered before the node's health is checked. */
const PROBE_AFTER_MS = 1_000;
/** After no endpoint had the store, the search is not repeated for this long, in milliseconds. */
const SEARCH_PAUSE_MS = 10_000;

/**
 * Sends requests with failover between endpoints. A change goes to the first endpoint that accepts
 * a connection, and a read to the first that responds. An endpoint that failed is tried last.
 * A node that has lost the store is used only if no other has it.
 *
 * @example
 * ```ts
 * const connection = new Connection({ endpoints: ["unix:///var/lib/flotilla/api.sock"] });
 * const response = await connection.open({ method: "GET", path: "/health", accept: 503 });
 * ```
 */
export class Connection {
  readonly #options: ConnectionOptions;
  #endpoints: readonly Endpoint[];
  #searchAt = 0;
  /** The pools of idle connections, by whether they use TLS. */
  readonly #agents = new Map<boolean, http.Agent>();
  /** The health checks in progress, by endpoint. Concurrent changes share one. */
  readonly #checks = new Map<Endpoint, Promise<number | undefined>>();

  constructor(options: ConnectionOptions) {
    if ((options.timeoutMs ?? 1) <= 0) {
      throw new RangeError("timeoutMs must be positive; give Infinity for no limit");
    }
    this.#options = options;
    this.#endpoints = parseEndpoints(options.endpoints);
  }

  /** Returns the response with its body unread. Rejects with ClientError on an error status. */
  async open(request: Request): Promise<IncomingMessage> {
    const { reach } = this.#options;
    const failures: string[] = [];
    const endpoints = [...this.#endpoints];
    const count = endpoints.length;
    const searches = performance.now() >= this.#searchAt;
    let lastRefusal: ClientError | undefined;
    let reason: "connection-lost" | undefined;
    for (const [i, endpoint] of endpoints.entries()) {
      const near = reach === undefined ? endpoint : await reach(endpoint);
      const isLast = i === endpoints.length - 1;
      const wantsStore = searches && i < count;
      if (i === count) this.#searchAt = performance.now() + SEARCH_PAUSE_MS;
      let response: IncomingMessage;
      try {
        response = await (isLast
          ? this.#sendTo(near, request)
          : this.#sendWithProbe(near, request, wantsStore));
      } catch (error) {
        request.signal?.throwIfAborted();
        this.#deprioritize(endpoint);
        if (error instanceof NoStore) {
          endpoints.push(endpoint);
          continue;
        }
        failures.push(`${endpoint.text}: ${reasonOf(error as Error)}`);
        if (error instanceof Lost) reason = "connection-lost";
        if (isRead(request) || error instanceof NotSent) continue;
        const what =
          "the node received the request but did not answer; it may have been carried out";
        throw new ClientError("uncertain", what, {
          reason,
          details: failures,
          hint: "check the current state before you repeat it",
        });
      }
      const status = response.statusCode ?? 0;
      if (i >= count) this.#endpoints = [endpoint, ...this.#others(endpoint)];
      const ca = response.headers[CA_HEADER];
      if (typeof ca === "string") this.#options.onCa?.(ca);
      const stale = response.headers[STALE_HEADER];
      if (stale)
        this.#options.onStale?.({ endpoint: endpoint.text, isPartial: stale === "partial" });
      if ((status >= 200 && status < 300) || status === request.accept) return response;
      const refusal = ClientError.ofAnswer(status, await readText(response));
      if (refusal.code === "store-unavailable" && isRead(request) && !isLast) {
        // It is still starting. If no other node answers, its refusal is the result.
        lastRefusal ??= refusal;
        this.#deprioritize(endpoint);
        continue;
      }
      if (refusal.code !== "needs-manager") throw refusal;
      // The endpoint may be a manager that was demoted. It did nothing, so another may be asked.
      lastRefusal = refusal;
      this.#deprioritize(endpoint);
    }
    if (lastRefusal !== undefined) {
      const { code, message, hint, status = 403 } = lastRefusal;
      throw new ClientError(code, message, { status, hint, details: failures });
    }
    throw new ClientError("unreachable", "cannot reach any node of the cluster", {
      reason,
      details: failures,
      hint: unreachableHint(failures, this.#options.tls?.cert),
    });
  }

  #deprioritize(endpoint: Endpoint): void {
    this.#endpoints = [...this.#others(endpoint), endpoint];
  }

  #others(endpoint: Endpoint): Endpoint[] {
    return this.#endpoints.filter((each) => each !== endpoint);
  }

  /**
   * Like {@link #sendTo}, but detects a dead node quickly, so that another can be tried: a powered-off
   * machine refuses no connections, and a hung process still accepts them. A change is sent only
   * after a health check. With `wantsStore`, it rejects with NoStore if the node has lost the
   * store.
   */
  async #sendWithProbe(
    endpoint: Endpoint,
    request: Request,
    wantsStore: boolean,
  ): Promise<IncomingMessage> {
    if (!isRead(request)) {
      // The connection's handshakes run during the check.
      const checked = this.#checkHealth(endpoint, request.signal, wantsStore);
      const sent = this.#send(endpoint, request, false, checked);
      sent.catch(() => undefined);
      await checked;
      return sent;
    }
    const dead = new AbortController();
    let probe: AbortController | undefined;
    const probeTimer = setTimeout(() => {
      probe = new AbortController();
      const { signal: answered } = probe;
      this.#checkHealth(endpoint, answered, wantsStore).catch((error) => {
        if (!answered.aborted) dead.abort(error);
      });
    }, PROBE_AFTER_MS);
    const { signal: given } = request;
    const signal = given ? AbortSignal.any([given, dead.signal]) : dead.signal;
    try {
      const response = await this.#sendTo(endpoint, { ...request, signal });
      if (!wantsStore || response.headers[STALE_HEADER] === undefined) return response;
      response.destroy();
      throw new NoStore();
    } catch (error) {
      throw dead.signal.aborted ? dead.signal.reason : error;
    } finally {
      clearTimeout(probeTimer);
      probe?.abort();
    }
  }

  /**
   * Rejects with NotSent if the node does not respond at all. An unhealthy node passes, because it
   * can still explain its error.
   */
  async #checkHealth(
    endpoint: Endpoint,
    signal: AbortSignal | undefined,
    wantsStore: boolean,
  ): Promise<void> {
    let check = signal === undefined ? this.#checks.get(endpoint) : undefined;
    if (check === undefined) {
      const request = { method: "GET", path: "/health", timeoutMs: HEALTH_MS, signal };
      check = this.#sendTo(endpoint, request).then((response) => response.resume().statusCode);
      if (signal === undefined) {
        check = check.finally(() => this.#checks.delete(endpoint));
        this.#checks.set(endpoint, check);
      }
    }
    const status = await check.catch((error: Error) => {
      throw new NotSent(reasonOf(error), { cause: error });
    });
    if (wantsStore && status === 503) throw new NoStore();
  }

  #sendTo(endpoint: Endpoint, request: Request): Promise<IncomingMessage> {
    const mayShare = this.#options.keepAlive === true && isRead(request) && !request.isBulk;
    return this.#send(endpoint, request, mayShare).catch((error: unknown) => {
      if (error instanceof Closed) return this.#send(endpoint, request, false);
      throw error;
    });
  }

  /** Connects at once, and sends nothing unless `allowed` resolves. */
  async #send(
    endpoint: Endpoint,
    request: Request,
    mayShare: boolean,
    allowed: Promise<void> = Promise.resolve(),
  ): Promise<IncomingMessage> {
    const { token, tls, timeoutMs: usual = 10_000 } = this.#options;
    const { method, path, body, following, upload, signal, timeoutMs = usual } = request;
    const payload = body === undefined ? "" : JSON.stringify(body);
    const content =
      following === undefined && upload === undefined
        ? { "content-type": "application/json", "content-length": Buffer.byteLength(payload) }
        : { "content-type": upload ? "application/octet-stream" : "application/x-ndjson" };
    const secure = endpoint.type === "tcp" ? endpoint.tls : endpoint.tlsHost !== undefined;
    // Node follows a body that took several writes with an empty write. If the node has answered and
    // closed by then, that fails with EPIPE, and the answer is lost. So this side closes instead.
    const isLarge = payload.length > ONE_WRITE_CHARS && !following && !upload;
    const persistence = isLarge || mayShare ? "keep-alive" : "close";
    const isLong = timeoutMs > SILENCE_MS;
    const options: RequestOptions = {
      ...(endpoint.type === "unix"
        ? { socketPath: endpoint.path, host: endpoint.tlsHost }
        : { host: endpoint.host, port: endpoint.port }),
      // Node would derive a server name even without TLS, and its pattern for IPv6 is slow to compile.
      ...(secure ? tls : { servername: "" }),
      method,
      path,
      ...(signal === undefined ? {} : { signal }),
      ...(request.isBulk && { onread: reusedBuffer() }),
      headers: {
        ...content,
        connection: isLong ? `${persistence}, ${HEARTBEAT_OPTION}` : persistence,
        ...(typeof token !== "string" ? {} : { authorization: `Bearer ${token.trim()}` }),
        ...this.#options.headers,
        ...request.headers,
      },
    };
    // Imported lazily, because most clients use plain HTTP to their own machine.
    const { request: send, Agent } = secure ? await import("node:https") : http;
    if (mayShare && !this.#agents.has(secure)) {
      this.#agents.set(secure, new Agent({ keepAlive: true, timeout: IDLE_MS }));
    }
    options.agent = mayShare && this.#agents.get(secure);
    return await new Promise((resolve, reject) => {
      const call = send(options, (response) => {
        clearTimeout(timer);
        if (following) void sendLines(call, response, following);
        else if (upload) void sendBytes(call, response, upload);
        resolve(response);
      });
      watchConnection(call);
      let hadHeartbeat = false;
      call.once("information", () => {
        hadHeartbeat = true;
      });
      let connected = false;
      call.once("socket", (socket) => {
        if (call.reusedSocket) return;
        socket.once(secure ? "secureConnect" : "connect", () => {
          connected = true;
        });
      });
      const late = new Error(`no answer in ${timeoutMs / 1_000} s`);
      /** Undefined until the request is written. */
      let timer: NodeJS.Timeout | undefined;
      call.on("error", (error: NodeJS.ErrnoException) => {
        clearTimeout(timer);
        if (call.reusedSocket && ["ECONNRESET", "EPIPE"].includes(error.code ?? "")) {
          return reject(new Closed());
        }
        if (!connected || !timer) return reject(new NotSent(reasonOf(error), { cause: error }));
        const isLost = error !== late && (hadHeartbeat || error.syscall === "read");
        reject(isLost ? new Lost(reasonOf(error), { cause: error }) : error);
      });
      function write(): void {
        if (call.destroyed) return;
        timer = setTimeout(() => call.destroy(late), Math.min(timeoutMs, TIMER_MS_MAX));
        if (upload && body === undefined) call.flushHeaders();
        else if (following || upload) call.write(`${payload}\n`);
        else call.end(payload);
      }
      allowed.then(write).catch((error: Error) => call.destroy(error));
    });
  }
}

function isRead(request: Request): boolean {
  return request.isRead ?? request.method === "GET";
}

/** Makes a socket read into one buffer. That is safe because the HTTP parser copies what it keeps. */
function reusedBuffer(): OnReadOpts {
  const buffer = Buffer.allocUnsafeSlow(BULK_READ_BYTES);
  function callback(this: Socket, size: number): boolean {
    this.emit("data", buffer.subarray(0, size));
    return true;
  }
  return { buffer, callback };
}

/**
 * Streams values as lines of JSON. Connection errors are ignored here, because the response's
 * reader gets them.
 */
async function sendLines(
  call: ClientRequest,
  { statusCode = 0 }: IncomingMessage,
  values: AsyncIterable<unknown>,
): Promise<void> {
  if (statusCode >= 300) return void call.end();
  // Input that is always ready would otherwise keep the event loop from reading the response.
  const lines = Readable.from(values).map((value) => setImmediate(`${JSON.stringify(value)}\n`));
  await pipeline(lines, call).catch(() => {});
}

async function sendBytes(
  call: ClientRequest,
  response: IncomingMessage,
  bytes: AsyncIterable<Uint8Array>,
): Promise<void> {
  if ((response.statusCode ?? 0) >= 300) return void call.end();
  async function* reported(): AsyncGenerator<Uint8Array> {
    try {
      yield* bytes;
    } catch (error) {
      response.destroy(error as Error);
      throw error;
    }
  }
  await pipeline(reported(), call).catch(() => {});
}

/**
 * Reads a whole response body as text.
 *
 * @example
 * ```ts
 * const health = JSON.parse(await readText(response));
 * ```
 */
export async function readText(response: IncomingMessage): Promise<string> {
  let text = "";
  for await (const chunk of response.setEncoding("utf8") as AsyncIterable<string>) text += chunk;
  return text;
}
