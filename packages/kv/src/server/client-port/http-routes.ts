import type { RequestListener, ServerResponse } from "node:http";
import { policyOf } from "../../access/connection-gate.js";
import { clusterVersion } from "../../api/version.js";
import type { Backend } from "../backend.js";
import type { Gateway } from "../gateway/gateway.js";
import { METRICS_TYPE } from "../metrics/format.js";
import { type Meters, metricsText } from "../metrics/metrics.js";
import { healthAnswer } from "./health.js";
import { requestUrl } from "./request-url.js";

/** etcd's plain HTTP on the client port: the JSON gateway at `/v3/…`, and {@link statusRoutes}. */
export function httpRoutes(gateway: Gateway, status: RequestListener): RequestListener {
  return (request, response) => {
    const path = requestUrl(request).pathname;
    if (gateway.handle(request, response, path)) return;
    const policy = policyOf(request.socket);
    if (policy?.features.includes("status") === false)
      answer(response, 403, { error: policy.reason });
    else status(request, response);
  };
}

/** How the member is: `/metrics`, `/health`, `/livez`, `/readyz`, `/version`. */
export function statusRoutes(backend: Backend, meters: Meters): RequestListener {
  const { version } = backend;
  return (request, response) => {
    const url = requestUrl(request);
    const path = url.pathname;
    if (request.method !== "GET" && request.method !== "HEAD") {
      response.setHeader("allow", "GET");
      answer(response, 405, { error: `${request.method} is not for ${path}` });
    } else if (path === "/version") {
      answer(response, 200, { etcdserver: version, etcdcluster: clusterVersion(version) });
    } else if (path === "/metrics") {
      response.writeHead(200, { "content-type": METRICS_TYPE });
      response.end(metricsText(backend, meters, version));
    } else {
      void healthAnswer(backend, url).then((health) => {
        if (health === null) answer(response, 404, { error: `nothing at ${path}` });
        else {
          if (path === "/health") backend.health[health.isHealthy ? "passed" : "failed"]++;
          response.writeHead(health.isHealthy ? 200 : 503, { "content-type": health.type });
          response.end(health.body);
        }
      });
    }
  };
}

function answer(response: ServerResponse, status: number, body: unknown): void {
  response.writeHead(status, { "content-type": "application/json" });
  response.end(`${JSON.stringify(body)}\n`);
}
