import { isIP } from "node:net";
import { text } from "node:stream/consumers";
import { checkServerIdentity } from "node:tls";
import { messageOf } from "@flotilla/internal";
import type { KeyValueClient } from "@flotilla/kv-client";
import { type ConnectionTls, KvError } from "@flotilla/kv-client";
import { TlsSource } from "@flotilla/kv-client/internal";
import {
  jsonResponse,
  type PlainResponse,
  type StatusHandler,
} from "../server/client-port/status-handler.js";
import { exposition, METRICS_TYPE } from "../server/metrics/format.js";
import { processMetrics } from "../server/metrics/process.js";
import { rpcMetrics } from "../server/metrics/rpc.js";
import type { RpcCounts } from "../server/metrics/rpc-counts.js";
import { type HttpTls, sendHttpRequest } from "../tls/http-request.js";

/** Timeout for fetching a member's metrics. */
const METRICS_MS = 5_000;
/** etcd's paths for cluster and proxy health. The proxy is healthy if it reaches the cluster. */
const HEALTH_PATHS: ReadonlySet<string> = new Set(["/health", "/proxy/health"]);

/**
 * The proxy's HTTP routes, as in etcd: `/health` for the cluster, `/metrics` from one member, and
 * `/proxy/metrics` for the proxy itself.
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

/** Reports whether the cluster responds, in the format of a member's `/health`. */
async function clusterHealth(kv: KeyValueClient): Promise<PlainResponse> {
  const isHealthy = await kv.range("health", { countOnly: true }).then(
    () => true,
    // A rejection such as permission denied still shows that there is a leader.
    (error: unknown) => KvError.is(error) && error.status !== "Unavailable",
  );
  return jsonResponse(isHealthy ? 200 : 503, { health: String(isHealthy) });
}

/** Returns the metrics of the first member that responds. */
async function memberMetrics(urls: readonly string[], tls: HttpTls): Promise<PlainResponse> {
  const reasons: string[] = [];
  for (const url of urls) {
    try {
      const answer = await sendHttpRequest(url, "/metrics", { tls, timeoutMs: METRICS_MS });
      const type = answer.headers["content-type"] ?? "text/plain";
      const body = await text(answer);
      return { status: answer.statusCode ?? 502, headers: { "content-type": type }, body };
    } catch (error) {
      reasons.push(`${url}: ${messageOf(error)}`);
    }
  }
  return {
    status: 502,
    headers: { "content-type": "text/plain" },
    body: `${reasons.join("\n")}\n`,
  };
}

function httpTls(files: TlsSource | null): HttpTls {
  if (files === null) return {};
  const { serverName, insecureSkipVerify, ...pem } = files.current;
  return {
    ...pem,
    ...(serverName === undefined ? {} : expecting(serverName)),
    ...(insecureSkipVerify === true ? { rejectUnauthorized: false } : {}),
  };
}

/** TLS allows no IP address as a server name, so an address is only verified. */
function expecting(serverName: string): HttpTls {
  if (isIP(serverName) === 0) return { servername: serverName };
  return { checkServerIdentity: (_, cert) => checkServerIdentity(serverName, cert) };
}
