import type { IngressSettings } from "@flotilla/client";

/** The parts of Caddy's configuration that determine and use the client's address. */
export interface ClientAddress {
  /** Fields of each server. */
  readonly server: object;
  /** Routes that run before all others. */
  readonly routes: readonly object[];
  /** Fields of each `reverse_proxy`. */
  readonly proxy: object;
  /** Request headers that each `reverse_proxy` sets. */
  readonly headers: Readonly<Record<string, readonly string[]>>;
  /** Returns a matcher for the clients in these ranges. */
  within(ranges: readonly string[]): object;
}

/** Caddy before 2.8 follows this many trusted proxies in a row. */
const HOPS_MAX = 4;
const PEER = "{http.request.remote.host}";
/** Holds the entries of X-Forwarded-For that have not been looked at. */
const REST = "Flotilla-Forwarded-Rest";
const LAST_ENTRY = String.raw`^(?:(.*),)?\s*(?:(\d+\.\d+\.\d+\.\d+)(?::\d+)?|([0-9a-fA-F.:]+))\s*$`;

/**
 * The client is the last address in X-Forwarded-For that is not a trusted proxy. Entries before it
 * are the client's own claims. `knowsProxies`: Caddy is 2.8 or newer.
 */
export function clientAddress(settings: IngressSettings, knowsProxies: boolean): ClientAddress {
  const { trustedProxies: trusted = [], proxyProtocol = false } = settings;
  if (trusted.length === 0) {
    // Caddy itself overwrites X-Forwarded-For, -Host and -Proto, as it trusts no client.
    const within = (ranges: readonly string[]): object => ({ remote_ip: { ranges } });
    return { server: {}, routes: [], proxy: {}, headers: { "X-Real-Ip": [PEER] }, within };
  }
  const headers = {
    "X-Real-Ip": ["{http.vars.client_ip}"],
    "X-Forwarded-For": ["{http.vars.client_ip}"],
    // Many proxies pass on the client's value, and forward authentication relies on it.
    "X-Forwarded-Host": ["{http.request.hostport}"],
  };
  if (!knowsProxies) {
    const proxy = { trusted_proxies: trusted };
    return { server: {}, routes: walkBack(trusted), proxy, headers, within: forwardedWithin };
  }
  const wrappers = [{ wrapper: "proxy_protocol", allow: trusted, timeout: "5s" }];
  const server = {
    trusted_proxies: { source: "static", ranges: trusted },
    trusted_proxies_strict: 1,
    ...(proxyProtocol && { listener_wrappers: [...wrappers, { wrapper: "tls" }] }),
  };
  return {
    server,
    routes: [],
    proxy: {},
    headers,
    within: (ranges) => ({ client_ip: { ranges } }),
  };
}

function forwardedWithin(ranges: readonly string[]): object {
  return { remote_ip: { ranges, forwarded: true } };
}

/** Older versions match only the first entry of X-Forwarded-For, so the header is reduced to one. */
function walkBack(trusted: readonly string[]): object[] {
  const set = (name: string, value: string): object => ({
    handler: "headers",
    request: { set: { [name]: [value] } },
  });
  const client = "{http.request.header.X-Forwarded-For}";
  const hop = {
    match: [
      {
        ...forwardedWithin(trusted),
        header_regexp: { [REST]: { name: "hop", pattern: LAST_ENTRY } },
      },
    ],
    handle: [
      set(REST, "{http.regexp.hop.1}"),
      set("X-Forwarded-For", "{http.regexp.hop.2}{http.regexp.hop.3}"),
    ],
  };
  const result = [
    { handler: "headers", request: { delete: [REST] } },
    { handler: "vars", client_ip: client },
    // The user is the only field of these versions' access log that a handler can set.
    {
      handler: "map",
      source: "{http.vars.client_ip}",
      destinations: ["{http.auth.user.id}"],
      mappings: [{ input_regexp: "^(.+)$", outputs: [":$1"] }],
    },
  ];
  return [
    { handle: [set(REST, client), set("X-Forwarded-For", PEER)] },
    ...Array.from({ length: HOPS_MAX }, () => hop),
    { handle: result },
  ];
}
