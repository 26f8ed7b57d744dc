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

/** The most trusted proxies in a row. */
const HOPS_MAX = 8;
const PEER = "{http.request.remote.host}";
/** Holds the entries of X-Forwarded-For that have not been looked at. */
const REST = "Flotilla-Forwarded-Rest";
const FORWARDED_FOR = "{http.request.header.X-Forwarded-For}";
/** Stands for a client whose address cannot be read. No range contains it. */
const UNKNOWN = "unknown";

const OCTET = String.raw`(?:25[0-5]|2[0-4]\d|1\d\d|[1-9]?\d)`;
const IPV4 = String.raw`${OCTET}(?:\.${OCTET}){3}`;
const IPV6 = "[0-9a-fA-F]*:[0-9a-fA-F]*:[0-9a-fA-F.:]*";
/** An entry of X-Forwarded-For. One of the three groups has the address. */
const ENTRY = String.raw`\s*(?:(${IPV4})(?::\d+)?|(${IPV6})|\[(${IPV6})\]:\d+)\s*`;
const LAST_ENTRY = `^(?:(.*),)?${ENTRY}$`;

/**
 * The client is the last address in X-Forwarded-For that is not a trusted proxy. Entries before it
 * are the client's own claims. If an unreadable entry comes first, the client is unknown.
 * `knowsProxies`: Caddy is 2.8 or newer.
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
    return { server: {}, routes: olderRoutes(trusted), proxy, headers, within: forwardedWithin };
  }
  const wrappers = [{ wrapper: "proxy_protocol", allow: trusted, timeout: "5s" }];
  const server = {
    trusted_proxies: { source: "static", ranges: trusted },
    trusted_proxies_strict: 1,
    ...(proxyProtocol && { listener_wrappers: [...wrappers, { wrapper: "tls" }] }),
  };
  const routes = walkBack(clientWithin(trusted), (client_ip) => ({ handler: "vars", client_ip }));
  return { server, routes, proxy: {}, headers, within: clientWithin };
}

function forwardedWithin(ranges: readonly string[]): object {
  return { remote_ip: { ranges, forwarded: true } };
}

function clientWithin(ranges: readonly string[]): object {
  return { client_ip: { ranges } };
}

function setHeader(name: string, value: string): object {
  return { handler: "headers", request: { set: { [name]: [value] } } };
}

/**
 * Returns routes that find the client. Caddy's own search skips an entry that it cannot read, and then
 * takes the client's claim or the proxy's address. `isTrusted` matches the address that `choose` has set.
 */
function walkBack(isTrusted: object, choose: (address: string) => object): object[] {
  const hop = {
    match: [{ ...isTrusted, header_regexp: { [REST]: { name: "hop", pattern: LAST_ENTRY } } }],
    handle: [
      setHeader(REST, "{http.regexp.hop.1}"),
      choose("{http.regexp.hop.2}{http.regexp.hop.3}{http.regexp.hop.4}"),
    ],
  };
  // The walk has stopped at a trusted proxy, before an unreadable entry or after too many hops.
  const unfinished = {
    match: [{ ...isTrusted, header_regexp: { [REST]: { pattern: "\\S" } } }],
    handle: [choose(UNKNOWN)],
  };
  return [
    { handle: [setHeader(REST, FORWARDED_FOR), choose(PEER)] },
    ...Array.from({ length: HOPS_MAX }, () => hop),
    unfinished,
    { handle: [{ handler: "headers", request: { delete: [REST] } }] },
  ];
}

/** Older versions of Caddy match only the first entry of X-Forwarded-For, so the header is reduced to one. */
function olderRoutes(trusted: readonly string[]): object[] {
  const result = [
    { handler: "vars", client_ip: FORWARDED_FOR },
    // The user is the only field of these versions' access log that a handler can set.
    {
      handler: "map",
      source: "{http.vars.client_ip}",
      destinations: ["{http.auth.user.id}"],
      mappings: [{ input_regexp: "^(.+)$", outputs: [":$1"] }],
    },
  ];
  const choose = (address: string): object => setHeader("X-Forwarded-For", address);
  return [...walkBack(forwardedWithin(trusted), choose), { handle: result }];
}
