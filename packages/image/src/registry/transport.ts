import type { Readable } from "node:stream";
import type { Dispatcher } from "undici";
import { ImageError } from "../errors.js";
import { bypassesProxy, isListed } from "./hosts.js";

/** One HTTP request. The transport neither follows redirects nor retries. */
export interface HttpRequest {
  readonly url: URL;
  readonly method: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: Uint8Array | Readable | undefined;
  readonly signal?: AbortSignal | undefined;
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
  /** PEM certificates to trust in addition to Node's own. */
  readonly ca?: readonly string[] | undefined;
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

/** If a proxy closes the connection during CONNECT, undici reconnects forever. Another code stops it. */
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

async function createDispatcher(
  options: TransportOptions,
  proxy: string | undefined,
  verify: boolean,
): Promise<Dispatcher> {
  const { Agent, Pool, ProxyAgent } = await import("undici");
  const idleTimeoutMs = options.idleTimeoutMs ?? 60_000;
  const trust = options.ca?.length
    ? { ca: [...(await import("node:tls")).rootCertificates, ...options.ca] }
    : {};
  const connect = { ...trust, rejectUnauthorized: verify, timeout: idleTimeoutMs };
  const timeouts = { headersTimeout: idleTimeoutMs, bodyTimeout: idleTimeoutMs };
  return proxy === undefined
    ? new Agent({ ...timeouts, connect })
    : new ProxyAgent({
        ...timeouts,
        uri: proxy,
        requestTls: connect,
        proxyTls: trust,
        proxyTunnel: false,
        clientFactory: (origin, settings) =>
          failingOnClose(new Pool(origin, { ...settings, ...timeouts })),
      });
}

/** Creates the default transport. It loads undici on the first request. */
export function createTransport(options: TransportOptions = {}): HttpTransport {
  const dispatchers = new Map<string, Promise<Dispatcher>>();
  return {
    async request({ url, method, headers, body, signal }) {
      const proxy = proxyFor(url, options.proxy);
      const verify = !isListed(url, options.insecure);
      const key = `${verify} ${proxy}`;
      if (!dispatchers.has(key)) dispatchers.set(key, createDispatcher(options, proxy, verify));
      const response = await (await dispatchers.get(key)!).request({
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
      await Promise.all(open.map(async (dispatcher) => (await dispatcher).destroy()));
    },
  };
}
