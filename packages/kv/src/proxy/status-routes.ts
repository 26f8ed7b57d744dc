import { text } from "node:stream/consumers";
import { KvError } from "../api/errors.js";
import type { KeyValueClient } from "../client/connect.js";
import { type ConnectionTls, TlsSource } from "../client/connection-tls.js";
import {
  jsonResponse,
  type PlainResponse,
  type StatusHandler,
} from "../server/client-port/status-handler.js";
import { exposition, METRICS_TYPE } from "../server/metrics/format.js";
import { processMetrics } from "../server/metrics/process.js";
import { rpcMetrics } from "../server/metrics/rpc.js";
import type { RpcCounts } from "../server/metrics/rpc-counts.js";
import { type HttpTls, httpAsk } from "../tls/http-ask.js";

/** How long a member may take to tell its metrics, milliseconds. */
const METRICS_MS = 5_000;
/** etcd's two: of the cluster, and of the proxy, which is well when it reaches that. */
const HEALTH_PATHS: ReadonlySet<string> = new Set(["/health", "/proxy/health"]);

/**
 * What a proxy tells without gRPC, as etcd's: `/health` of the cluster, `/metrics` of one of its members, and
 * `/proxy/metrics` of its own.
 */
export function proxyStatusRoutes(
  kv: KeyValueClient,
  counts: RpcCounts,
  endpoints: readonly string[],
  tls: ConnectionTls | undefined,
): StatusHandler {
  const files = tls === undefined ? null : new TlsSource(tls);
  const scheme = tls === undefined ? "http" : "https";
  const urls = endpoints.map((one) => (one.includes("://") ? one : `${scheme}://${one}`));
  return async (_method, { pathname }) => {
    if (HEALTH_PATHS.has(pathname)) return await clusterHealth(kv);
    if (pathname === "/metrics") return await memberMetrics(urls, httpTls(files));
    if (pathname !== "/proxy/metrics") return { status: 404, headers: {}, body: "" };
    const body = await exposition([...rpcMetrics(counts), ...processMetrics()]);
    return { status: 200, headers: { "content-type": METRICS_TYPE }, body };
  };
}

/** Whether the cluster answers, as a member's `/health` tells. */
async function clusterHealth(kv: KeyValueClient): Promise<PlainResponse> {
  const isHealthy = await kv.range("health", { countOnly: true }).then(
    () => true,
    // Whoever is refused has been answered by a leader.
    (error: unknown) => KvError.is(error) && error.status !== "Unavailable",
  );
  return jsonResponse(isHealthy ? 200 : 503, { health: String(isHealthy) });
}

/** Those of the first member that answers. */
async function memberMetrics(urls: readonly string[], tls: HttpTls): Promise<PlainResponse> {
  const whys: string[] = [];
  for (const url of urls) {
    try {
      const answer = await httpAsk(url, "/metrics", { tls, timeoutMs: METRICS_MS });
      const type = answer.headers["content-type"] ?? "text/plain";
      const body = await text(answer);
      return { status: answer.statusCode ?? 502, headers: { "content-type": type }, body };
    } catch (error) {
      whys.push(`${url}: ${error instanceof Error ? error.message : String(error)}`);
    }
  }
  return { status: 502, headers: { "content-type": "text/plain" }, body: `${whys.join("\n")}\n` };
}

function httpTls(files: TlsSource | null): HttpTls {
  if (files === null) return {};
  const { serverName, insecureSkipVerify, ...pem } = files.current;
  return {
    ...pem,
    ...(serverName === undefined ? {} : { servername: serverName }),
    ...(insecureSkipVerify === true ? { rejectUnauthorized: false } : {}),
  };
}
