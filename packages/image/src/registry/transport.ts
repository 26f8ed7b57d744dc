import { createHash } from "node:crypto";
import { createRequire } from "node:module";
import type { Readable } from "node:stream";
import type { Agent, Dispatcher } from "undici";
import { ImageError } from "../errors.js";
import { bypassesProxy, isListed } from "./hosts.js";

/** Each distinct proxy and TLS setting has its own connection pool. */
const DISPATCHERS_MAX = 32;
/**
 * undici offers HTTP/2 by default. Its streams share a connection and its buffers, whereas layers are
 * downloaded in parallel, and their readers free each chunk.
 */
const HTTP_1 = { allowH2: false };

/** The certificates to use with one registry. */
export interface TlsSettings {
  /** PEM certificates to trust in addition to the transport's. */
  readonly ca?: readonly string[] | undefined;
  /** A PEM client certificate and its key. */
  readonly client?: { readonly cert: string; readonly key: string } | undefined;
}

/** One HTTP request. The transport neither follows redirects nor retries. */
export interface HttpRequest {
  readonly url: URL;
  readonly method: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: Uint8Array | Readable | undefined;
  readonly signal?: AbortSignal | undefined;
  readonly tls?: TlsSettings | undefined;
}

/** One HTTP response. The caller must consume or destroy `body`. */
export interface HttpResponse {
  readonly status: number;
  /** Names are lower case. Repeated headers are joined with commas. */
  readonly headers: Readonly<Record<string, string | undefined>>;
  readonly body: Readable;
}

/** Sends HTTP requests. Tests inject their own, so that no request leaves the machine. */
export interface HttpTransport {
  request(request: HttpRequest): Promise<HttpResponse>;
  /** Closes all connections and aborts requests in progress. */
  close(): Promise<void>;
}

/** The values of the variables `HTTP_PROXY`, `HTTPS_PROXY` and `NO_PROXY`. */
export interface ProxyOptions {
  readonly httpProxy?: string | undefined;
  readonly httpsProxy?: string | undefined;
  readonly noProxy?: string | undefined;
}

/** Options of {@link createTransport}. */
export interface TransportOptions {
  readonly proxy?: ProxyOptions | undefined;
  /** PEM certificates to trust in addition to Node's own. A function is called for each request. */
  readonly ca?: readonly string[] | (() => Promise<readonly string[]>) | undefined;
  /** Hosts (`HOST`, `HOST:PORT` or CIDR) that may use plain HTTP or an unverified certificate. */
  readonly insecure?: readonly string[] | undefined;
  /** Maximum time without data before a request fails. Default: 60,000. */
  readonly idleTimeoutMs?: number | undefined;
}

/** Reads the proxy variables, in either case, from an environment such as `process.env`. */
export function proxyFromEnvironment(
  environment: Readonly<Record<string, string | undefined>>,
): ProxyOptions {
  const read = (name: string) => environment[name] || environment[name.toLowerCase()];
  return {
    httpProxy: read("HTTP_PROXY"),
    httpsProxy: read("HTTPS_PROXY"),
    noProxy: read("NO_PROXY"),
  };
}

function proxyFor(url: URL, options: ProxyOptions = {}): string | undefined {
  const value = url.protocol === "https:" ? options.httpsProxy : options.httpProxy;
  if (!value || bypassesProxy(url, options.noProxy)) return undefined;
  const proxy = value.includes("://") ? value : `http://${value}`;
  if (!/^https?:/i.test(proxy) || !URL.canParse(proxy)) {
    // The value may contain a password, so the message does not repeat it.
    const name = url.protocol === "https:" ? "HTTPS_PROXY" : "HTTP_PROXY";
    throw new ImageError("invalid-config", `${name} must be an http:// or https:// URL`);
  }
  return proxy;
}

/** Reports a proxy that closes the connection during CONNECT as a reset, which the caller retries. */
function failingOnClose(pool: Dispatcher): Dispatcher {
  const connect = pool.connect.bind(pool);
  return Object.assign(pool, {
    connect: (request: Dispatcher.ConnectOptions) =>
      connect(request).catch((cause: NodeJS.ErrnoException) => {
        const code = cause.code === "UND_ERR_SOCKET" ? "ECONNRESET" : cause.code;
        throw Object.assign(new Error(`the proxy failed: ${cause.message}`, { cause }), { code });
      }),
  });
}

/** The settings that requests must have in common to share connections. */
interface Route {
  readonly proxy: string | undefined;
  readonly verify: boolean;
  /** The transport's certificates, which also apply to the proxy. */
  readonly ca: readonly string[];
  readonly tls: TlsSettings;
}

async function routeOf({ url, tls = {} }: HttpRequest, options: TransportOptions): Promise<Route> {
  const proxy = proxyFor(url, options.proxy);
  const verify = !isListed(url, options.insecure);
  if (url.protocol === "http:" && proxy === undefined) return { proxy, verify, ca: [], tls: {} };
  const ca = typeof options.ca === "function" ? await options.ca() : (options.ca ?? []);
  return { proxy, verify, ca, tls };
}

/**
 * Loads only the part of undici that direct requests use. Its index also loads fetch, WebSocket, caches
 * and mocks, which takes 0.15 s. These paths are not public, so package.json pins the version.
 */
function createAgent(options: Agent.Options): Dispatcher {
  const require = createRequire(import.meta.url);
  const DirectAgent: typeof Agent = require("undici/lib/dispatcher/agent.js");
  const request: Dispatcher["request"] = require("undici/lib/api/api-request.js");
  return Object.assign(new DirectAgent(options), { request });
}

async function createDispatcher(
  { proxy, verify, ca, tls }: Route,
  idleTimeoutMs = 60_000,
): Promise<Dispatcher> {
  const { trusting } = await import("./secure-context.js");
  const trust = trusting({ ca: [...ca, ...(tls.ca ?? [])], client: tls.client });
  const connect = { ...trust, ...HTTP_1, rejectUnauthorized: verify, timeout: idleTimeoutMs };
  const timeouts = { headersTimeout: idleTimeoutMs, bodyTimeout: idleTimeoutMs };
  if (proxy === undefined) return createAgent({ ...timeouts, connect });
  const { Pool, ProxyAgent } = await import("undici");
  const { unnamedIfAddress } = await import("@flotilla/internal/server-name");
  const { protocol, hostname } = new URL(proxy);
  const proxyTls =
    protocol === "https:" ? { ...trusting({ ca }), ...HTTP_1, ...unnamedIfAddress(hostname) } : {};
  return new ProxyAgent({
    ...timeouts,
    uri: proxy,
    requestTls: connect,
    proxyTls,
    proxyTunnel: false,
    clientFactory: (origin, settings) =>
      failingOnClose(new Pool(origin, { ...settings, ...timeouts })),
  });
}

/** Creates the default transport. It loads undici on the first request. */
export function createTransport(options: TransportOptions = {}): HttpTransport {
  const dispatchers = new Map<string, Promise<Dispatcher>>();

  /** Closes the least recently used dispatcher, after its requests, if there are too many. */
  function dispatcherOf(route: Route): Promise<Dispatcher> {
    const key = createHash("sha256").update(JSON.stringify(route)).digest("hex");
    const dispatcher = dispatchers.get(key) ?? createDispatcher(route, options.idleTimeoutMs);
    dispatchers.delete(key);
    dispatchers.set(key, dispatcher);
    for (const [oldKey, old] of [...dispatchers].slice(0, -DISPATCHERS_MAX)) {
      dispatchers.delete(oldKey);
      old.then((each) => each.close()).catch(() => {});
    }
    return dispatcher;
  }

  return {
    async request(request) {
      const { url, method, headers, body, signal } = request;
      const dispatcher = await dispatcherOf(await routeOf(request, options));
      const response = await dispatcher.request({
        origin: url.origin,
        path: url.pathname + url.search,
        method,
        headers: { ...headers },
        body: body ?? null,
        signal: signal ?? null,
        highWaterMark: 1 << 20,
      });
      // Destroying an unread body emits an error. Readers still receive errors as usual.
      response.body.on("error", () => {});
      const entries = Object.entries(response.headers).map(([name, value]) => [
        name,
        Array.isArray(value) ? value.join(", ") : value,
      ]);
      return {
        status: response.statusCode,
        headers: Object.fromEntries(entries),
        body: response.body,
      };
    },
    async close() {
      const open = [...dispatchers.values()];
      dispatchers.clear();
      await Promise.allSettled(open.map(async (dispatcher) => (await dispatcher).destroy()));
    },
  };
}
