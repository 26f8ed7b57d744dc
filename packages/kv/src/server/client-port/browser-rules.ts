import type { IncomingMessage, RequestListener, ServerResponse } from "node:http";

const ANY = "*";
const ALLOWED = {
  "access-control-allow-methods": "POST, GET, OPTIONS, PUT, DELETE",
  "access-control-allow-headers": "accept, content-type, authorization",
} as const;
const MISDIRECTED = 421;

export interface BrowserRules {
  /** Origins whose pages may read responses; "*" for any, none by default. */
  readonly corsOrigins: readonly string[];
  /** Host names accepted in requests without TLS; "*", the default, accepts any. */
  readonly hostWhitelist: readonly string[];
  /** Refuses requests from other origins, because a browser would lend them its user's access. */
  readonly refusesOtherOrigins?: boolean;
}

/**
 * Protects the HTTP routes from other sites' pages, with CORS and with a Host check against DNS
 * rebinding. TLS connections skip the Host check, because the certificate proves the name.
 */
export function withBrowserRules(listener: RequestListener, rules: BrowserRules): RequestListener {
  const hosts = new Set(rules.hostWhitelist.map((host) => host.toLowerCase()));
  const origins = new Set(rules.corsOrigins);
  return (request, response) => {
    if (!isHostAllowed(request, hosts)) {
      response.writeHead(MISDIRECTED, { "content-type": "text/plain" });
      response.end("host name not allowed; see --host-whitelist\n");
    } else if (rules.refusesOtherOrigins && !isOriginAllowed(request, origins)) {
      response.writeHead(403, { "content-type": "text/plain" });
      response.end("requests from web pages are refused\n");
    } else if (!answersPreflight(request, response, origins)) listener(request, response);
  };
}

function isOriginAllowed({ headers }: IncomingMessage, origins: ReadonlySet<string>): boolean {
  return headers.origin === undefined || origins.has(ANY) || origins.has(headers.origin);
}

function isHostAllowed(request: IncomingMessage, hosts: ReadonlySet<string>): boolean {
  if (hosts.has(ANY) || "encrypted" in request.socket) return true;
  const host = (request.headers.host ?? "").toLowerCase();
  return hosts.has(host) || hosts.has(host.replace(/:\d+$/, ""));
}

/** Adds CORS headers for an allowed origin. Returns true if it answered a preflight request. */
function answersPreflight(
  request: IncomingMessage,
  response: ServerResponse,
  origins: ReadonlySet<string>,
): boolean {
  const { origin } = request.headers;
  if (origin === undefined || !(origins.has(ANY) || origins.has(origin))) return false;
  for (const [name, value] of Object.entries(ALLOWED)) response.setHeader(name, value);
  response.setHeader("access-control-allow-origin", origins.has(ANY) ? ANY : origin);
  response.setHeader("vary", "origin");
  if (request.method !== "OPTIONS") return false;
  response.writeHead(200).end();
  return true;
}
