import type { RequestListener } from "node:http";
import { clusterVersion } from "../../api/version.js";
import type { Backend } from "../backend.js";
import type { Gateway } from "../gateway/gateway.js";
import { METRICS_TYPE } from "../metrics/format.js";
import { type Meters, metricsText } from "../metrics/metrics.js";
import { healthAnswer } from "./health.js";
import { requestUrl } from "./request-url.js";
import { jsonResponse, type StatusHandler, statusListener } from "./status-handler.js";

/** The fields that a v2 client prints. Without them, etcdctl says only `Error:  0:  () [0]`. */
const V2_DISABLED = {
  message: "The v2 API is not served here",
  cause: "start every member with --enable-v2",
};

/** etcd's plain HTTP on the client port: the JSON gateway at `/v3/…`, and {@link statusRoutes}. */
export function httpRoutes(gateway: Gateway, handler: StatusHandler): RequestListener {
  const status = statusListener(handler);
  return (request, response) => {
    const path = requestUrl(request).pathname;
    if (!gateway.handle(request, response, path)) status(request, response);
  };
}

/** Serves `/metrics`, `/health`, `/livez`, `/readyz` and `/version`. */
export function statusRoutes(backend: Backend, meters: Meters): StatusHandler {
  const { version } = backend;
  return async (method, url) => {
    const path = url.pathname;
    const v2 = `${path}/`.startsWith("/v2/keys/") ? V2_DISABLED : {};
    if (method !== "GET" && method !== "HEAD") {
      const error = `method ${method} is not allowed for ${path}`;
      const refusal = jsonResponse(405, { error, ...v2 });
      return { ...refusal, headers: { ...refusal.headers, allow: "GET" } };
    }
    if (path === "/version") {
      return jsonResponse(200, { etcdserver: version, etcdcluster: clusterVersion(version) });
    }
    if (path === "/metrics") {
      const body = await metricsText(backend, meters, version);
      return { status: 200, headers: { "content-type": METRICS_TYPE }, body };
    }
    const health = await healthAnswer(backend, url);
    if (health === null) return jsonResponse(404, { error: `not found: ${path}`, ...v2 });
    const { isHealthy, type, body } = health;
    if (path === "/health") backend.health[isHealthy ? "passed" : "failed"]++;
    return { status: isHealthy ? 200 : 503, headers: { "content-type": type }, body };
  };
}
