import { createHash } from "node:crypto";
import type { IngressRule } from "@flotilla/units";
import type { KeyPair } from "../certificates/key-pair.js";
import { routeName } from "../route-table.js";
import { routeId, SLOTS } from "./backend-files.js";
import type { ProxyPaths } from "./caddy-unit.js";

/** Everything that Caddy's configuration depends on. Backends are not part of it. */
export interface CaddyInput {
  readonly paths: ProxyPaths;
  /** Listen addresses, `[IP]:PORT`. */
  readonly http: string;
  readonly https: string;
  /** One rule per route, in matching order. */
  readonly rules: readonly IngressRule[];
  /** By host. */
  readonly certificates: ReadonlyMap<string, KeyPair>;
  /** The JWK thumbprint of the ACME account key. */
  readonly thumbprint: string | undefined;
  /** Caddy is 2.7 or newer, and can keep WebSockets open across a reload. */
  readonly keepsStreams: boolean;
}

/** The parts of a configuration that flotillad reads back from a running Caddy. */
export interface CaddyConfig {
  readonly apps?: {
    readonly http?: { readonly servers: Readonly<Record<string, { readonly listen: string[] }>> };
    readonly tls?: {
      readonly certificates?: {
        readonly load_pem: { certificate: string; key: string; tags: string[] }[];
      };
    };
  };
}

/** The Host header of requests to the admin endpoint. */
export const ADMIN_HOST = "localhost";

/** The configuration with which Caddy starts. `persist` would write the private keys to a file. */
export function bootstrapConfig({ adminSocket }: ProxyPaths): object {
  return {
    admin: { listen: `unix/${adminSocket}`, origins: [ADMIN_HOST], config: { persist: false } },
    logging: { logs: { default: { level: "WARN" } } },
  };
}

/**
 * Builds Caddy's JSON configuration. Equal input gives equal text, which Caddy loads without a reload.
 * Hosts and paths cannot contain placeholders or wildcards: `readIngressRule` refuses them.
 */
export function caddyConfig(input: CaddyInput): CaddyConfig {
  const { paths, rules, certificates, thumbprint } = input;
  const plain = rules.filter(({ tls }) => tls === "off");
  const common = {
    automatic_https: { disable: true },
    protocols: ["h1", "h2"],
    read_header_timeout: "30s",
  };
  const http = {
    ...common,
    listen: [input.http],
    routes: [
      ...(thumbprint === undefined ? [] : [challengeRoute(thumbprint, plain)]),
      ...proxyRoutes(rules, input, (rule) =>
        rule.tls === "off" ? select(rule) : [redirect(input.https)],
      ),
    ],
  };
  const https = {
    ...common,
    listen: [input.https],
    routes: proxyRoutes(rules, input, (rule) => (rule.tls === "off" ? [notFound()] : select(rule))),
    tls_connection_policies: connectionPolicies(certificates),
  };
  const pairs = new Map([...certificates.values()].map((pair) => [tagOf(pair), pair]));
  const tls = {
    disable_ocsp_stapling: true,
    certificates: {
      load_pem: [...pairs].map(([tag, { chain, key }]) => ({
        certificate: chain,
        key,
        tags: [tag],
      })),
    },
  };
  const servers = { http, ...(certificates.size > 0 && { https }) };
  return { ...bootstrapConfig(paths), apps: { http: { servers }, tls } };
}

/** Only the first matching route of a group runs. Its handlers answer, or name the backends' folder. */
function proxyRoutes(
  rules: readonly IngressRule[],
  input: CaddyInput,
  handlers: (rule: IngressRule) => object[],
): object[] {
  const routes = rules.map((rule) => ({
    group: "routes",
    match: [
      { host: [rule.host], ...(rule.path !== "/" && { path: [rule.path, `${rule.path}/*`] }) },
    ],
    handle: handlers(rule),
  }));
  return [...routes, { group: "routes", handle: [notFound()] }, ...forward(input)];
}

function select(rule: IngressRule): object[] {
  const strips = rule.strip && rule.path !== "/";
  return [
    { handler: "vars", route: routeId(routeName(rule)) },
    ...(strips ? [{ handler: "rewrite", strip_path_prefix: rule.path }] : []),
  ];
}

/** Finds the backends as `BackendFiles` describes, and proxies to them. */
function forward({ paths, keepsStreams }: CaddyInput): object[] {
  const glob = "/{http.vars.route}/{http.regexp.bucket.1},*";
  const slots = Array.from({ length: SLOTS }, (_, slot) => slot + 1);
  const proxy = {
    handler: "reverse_proxy",
    upstreams: slots.map((slot) => ({ dial: `{http.regexp.backends.${slot}}` })),
    // Caddy retries every request whose connection failed, and a GET after any transport error.
    load_balancing: {
      selection_policy: { policy: "round_robin" },
      retries: 15,
      try_duration: "10s",
      try_interval: "50ms",
    },
    transport: {
      protocol: "http",
      dial_timeout: "500ms",
      // A request on a pooled connection to a dead machine hangs, whereas a dial times out and is
      // retried. So connections are reused only under load, where new ones would exhaust the ports.
      keep_alive: { idle_timeout: "25ms", probe_interval: "1s", max_idle_conns_per_host: 256 },
      compression: false,
    },
    // Caddy itself overwrites X-Forwarded-For, -Host and -Proto, as it trusts no client.
    headers: {
      request: {
        set: { "X-Real-Ip": ["{http.request.remote.host}"] },
        // CGI and WSGI servers read an underscore as a dash.
        delete: ["Forwarded", "X_Forwarded_For", "X_Real_Ip"],
      },
    },
    ...(keepsStreams && { stream_close_delay: "24h" }),
  };
  // Caddy 2.6 applies vars_regexp only to variables, so each placeholder is copied into one.
  const capture = (name: string, pattern: string): object => ({
    vars_regexp: { [name]: { name, pattern } },
  });
  return [
    { handle: [{ handler: "vars", bucket: "{http.request.uuid}" }] },
    { match: [capture("bucket", "^(.)")] },
    {
      // A rename between Caddy's listing and its stat hides the file from one attempt.
      match: [{ file: { root: paths.backends, try_files: [glob, glob, glob] } }],
      handle: [{ handler: "vars", backends: "{http.matchers.file.relative}" }],
    },
    {
      // Older versions close the body after a failed dial, so the retry fails. This placeholder
      // replaces it with a copy in memory, here for bodies below 100 kB.
      match: [{ header_regexp: { "Content-Length": { pattern: "^[1-9][0-9]{0,4}$" } } }],
      handle: [{ handler: "vars", body: "{http.request.body}" }],
    },
    { match: [capture("backends", `${",([^,]+)".repeat(SLOTS)}$`)], handle: [proxy] },
    { handle: [respond(503, "No healthy backend serves this route.\n")] },
  ];
}

/**
 * Answers HTTP-01 without state: the key authorization is the token and the account's thumbprint
 * (RFC 8555, 8.1). Plain HTTP hosts are left out, so that their backends can answer their own.
 */
function challengeRoute(thumbprint: string, plain: readonly IngressRule[]): object {
  const pattern = "^/\\.well-known/acme-challenge/([A-Za-z0-9_-]+)$";
  const hosts = hostsOf(plain).filter((host) => !host.startsWith("*"));
  return {
    match: [
      {
        path_regexp: { name: "token", pattern },
        ...(hosts.length > 0 && { not: [{ host: hosts }] }),
      },
    ],
    handle: [respond(200, `{http.regexp.token.1}.${thumbprint}`)],
  };
}

function redirect(https: string): object {
  const port = https.slice(https.lastIndexOf(":"));
  const location = `https://{http.request.host}${port === ":443" ? "" : port}{http.request.uri}`;
  return { handler: "static_response", status_code: 308, headers: { Location: [location] } };
}

function notFound(): object {
  return respond(404, "No route matches this request.\n");
}

function respond(status: number, body: string): object {
  const headers = { "Content-Type": ["text/plain; charset=utf-8"] };
  return { handler: "static_response", status_code: status, headers, body };
}

/** Without them, a supplied certificate would also be used for the other names that it covers. */
function connectionPolicies(certificates: ReadonlyMap<string, KeyPair>): object[] {
  return [...certificates].map(([host, pair]) => ({
    match: { sni: [host] },
    certificate_selection: { any_tag: [tagOf(pair)] },
  }));
}

function hostsOf(rules: readonly IngressRule[]): string[] {
  return [...new Set(rules.map(({ host }) => host))];
}

function tagOf({ chain }: KeyPair): string {
  return createHash("sha256").update(chain).digest("hex").slice(0, 16);
}
