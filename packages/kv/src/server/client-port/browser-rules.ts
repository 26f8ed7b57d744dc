import type { IncomingMessage, RequestListener, ServerResponse } from "node:http";

const ANY = "*";
const ALLOWED = {
  "access-control-allow-methods": "POST, GET, OPTIONS, PUT, DELETE",
  "access-control-allow-headers": "accept, content-type, authorization",
} as const;
const MISDIRECTED = 421;

export interface BrowserRules {
  /** Origins whose pages may read answers; "*" for any, none by default. */
  readonly corsOrigins: readonly string[];
  /** Host names that plain requests may be for; any with "*", the default. */
  readonly hostWhitelist: readonly string[];
  /** Refuses requests from other origins, because a browser would lend them its user's access. */
  readonly refusesOtherOrigins?: boolean;
}

/**
 * What keeps foreign web pages off plain HTTP: CORS, and the host's name, which a page that was
 * rebound by DNS cannot choose. TLS proves the name by itself.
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

/** Adds the headers for an origin that is let in; true when that was all that it asked for. */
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
