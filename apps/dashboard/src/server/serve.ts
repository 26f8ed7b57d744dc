import type { IncomingMessage, ServerResponse } from "node:http";
import { loadAssets } from "./assets.js";

const SECURITY_HEADERS = {
  "content-security-policy": [
    "default-src 'none'",
    "script-src 'self'",
    "style-src 'self'",
    "img-src 'self'",
    "connect-src 'self'",
    "base-uri 'none'",
    "form-action 'none'",
    "frame-ancestors 'none'",
    "require-trusted-types-for 'script'",
  ].join("; "),
  "cross-origin-opener-policy": "same-origin",
  "cross-origin-resource-policy": "same-origin",
  "referrer-policy": "same-origin",
  "x-content-type-options": "nosniff",
};

/**
 * Answers a request for `/ui` or a path below it with the dashboard's static files. They contain no
 * cluster data and need no authentication. The page expects the API at `/flotilla/v1` on the same
 * origin. Rejects if the files cannot be read.
 */
export async function serveDashboard(
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const [path = ""] = (request.url ?? "").split("?", 1);
  if (request.method !== "GET" && request.method !== "HEAD") {
    response.writeHead(405, { allow: "GET, HEAD" }).end();
    return;
  }
  if (!path.startsWith("/ui/")) {
    response.writeHead(302, { location: "/ui/" }).end();
    return;
  }
  const name = path.slice("/ui/".length) || "index.html";
  const asset = (await loadAssets()).get(name);
  if (asset === undefined) {
    response.writeHead(404, { ...SECURITY_HEADERS, "content-type": "text/plain" });
    response.end("not found\n");
    return;
  }
  const compress = /\bgzip\b/.test(String(request.headers["accept-encoding"] ?? ""));
  const body = compress ? asset.gzipped : asset.plain;
  response.writeHead(200, {
    ...SECURITY_HEADERS,
    ...(compress && { "content-encoding": "gzip" }),
    "content-type": asset.type,
    "content-length": body.length,
    // Names under assets/ contain a hash of their content.
    "cache-control": name.startsWith("assets/") ? "max-age=31536000, immutable" : "no-cache",
    vary: "accept-encoding",
  });
  response.end(body);
}
