import { createHash } from "node:crypto";
import type { IngressSettings } from "@flotilla/client";
import type { IngressRule } from "@flotilla/units";
import type { KeyPair } from "../certificates/key-pair.js";
import { isProtected } from "../protection.js";
import { SINGLE } from "./backend-files.js";
import type { CaddyTraits } from "./caddy-admin.js";
import type { ProxyPaths } from "./caddy-unit.js";
import { clientAddress } from "./client-address.js";
import { forward, redirectTo, respond } from "./forwarding.js";
import type { Login } from "./logins.js";
import { type RouteContext, routeHandlers } from "./route-handlers.js";
import { verifiedTls } from "./verified-tls.js";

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
  /** See {@link hasOnlyHttpChallenges}. */
  readonly onlyHttpChallenges: boolean;
  /** How long a request waits at a gate. If undefined, none waits; see {@link lacksGates}. */
  readonly waitMs: number | undefined;
  /** See {@link lacksResendLimit}. */
  readonly withoutResendLimit?: boolean;
  /** See {@link lacksShortcuts}. */
  readonly withoutShortcuts?: boolean;
  /** By route name. */
  readonly logins: ReadonlyMap<string, Login>;
  /** The names of the routes that answer 503 because their protection is unknown. */
  readonly suspended?: ReadonlySet<string>;
  readonly settings: IngressSettings;
  /** The path of the access log. */
  readonly logFile: string;
  /** The names of the access log's loggers, by host. */
  readonly loggers: ReadonlyMap<string, string>;
  readonly traits: CaddyTraits;
  /** The name of the dashboard's route, and the CAs of its backends. See {@link verifiedTls}. */
  readonly dashboard: { readonly route: string; readonly ca: string | undefined } | undefined;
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

const ACCESS_LOGGER = "http.log.access";
const CHALLENGE_TOKEN = "{http.regexp.token.1}";
const LOG_FILE_MB = 10;
/** The default of Caddy up to 2.11.4. Later versions have 16 KiB, which sign-on cookies can exceed. */
const HEADER_BYTES_MAX = 2 ** 20;
/** As up to Caddy 2.11.4, a client may pause a download or an upload. */
const NO_IDLE_TIMEOUTS = { read_idle_timeout: -1, write_idle_timeout: -1 };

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
  const { paths, rules, certificates, thumbprint, settings, traits, waitMs, dashboard } = input;
  const hasShortcuts = !input.withoutShortcuts;
  const context: RouteContext = {
    backends: paths.backends,
    gates: waitMs === undefined ? undefined : { directory: paths.gates, waitMs },
    client: clientAddress(settings, traits.knowsProxies),
    keepsStreams: traits.keepsStreams,
    limitsResends: !input.withoutResendLimit,
    findsSingles: hasShortcuts,
    skipsOpen: hasShortcuts && traits.hasFileFallback,
    verified: dashboard && { route: dashboard.route, tls: verifiedTls(dashboard.ca, traits) },
    guarded: rules.filter(isProtected),
    wholeHosts: new Set(hostsOf(rules.filter(({ path }) => path === "/"))),
    logins: input.logins,
    suspended: input.suspended,
  };
  const select = (rule: IngressRule): object[] => routeHandlers(rule, context);
  const logFile = settings.accessLog === false ? undefined : input.logFile;
  const plain = rules.filter(({ tls }) => tls === "off");
  const common = {
    automatic_https: { disable: true },
    protocols: ["h1", "h2"],
    read_header_timeout: "30s",
    max_header_bytes: HEADER_BYTES_MAX,
    ...(traits.hasIdleTimeouts && NO_IDLE_TIMEOUTS),
    ...(logFile !== undefined && { logs: { logger_names: Object.fromEntries(input.loggers) } }),
    ...context.client.server,
  };
  // The CA follows the redirect of another proxy from HTTP to HTTPS.
  const challenges = thumbprint === undefined ? [] : [challengeRoute(thumbprint, plain)];
  const http = {
    ...common,
    listen: [input.http],
    // A gRPC client without TLS starts with HTTP/2.
    ...(plain.some(({ protocol }) => protocol === "h2c") && { protocols: ["h1", "h2", "h2c"] }),
    routes: [
      ...challenges,
      ...proxyRoutes(rules, context, (rule) =>
        rule.tls === "off" ? select(rule) : [redirect(input.https)],
      ),
    ],
  };
  const https = {
    ...common,
    listen: [input.https],
    routes: [
      ...(input.onlyHttpChallenges ? [] : challenges),
      ...proxyRoutes(rules, context, (rule) => (rule.tls === "off" ? [notFound()] : select(rule))),
    ],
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
  const uriFilter = pathFilter(hasShortcuts && traits.hasMultiRegexp);
  const base: object = { ...bootstrapConfig(paths), logging: logging(logFile, uriFilter) };
  return { ...base, apps: { http: { servers }, tls } };
}

/** Tells whether a configuration answers ACME challenges over HTTP but not HTTPS, as up to 0.4.0. */
export function hasOnlyHttpChallenges({ apps }: CaddyConfig): boolean {
  const { http, https } = apps?.http?.servers ?? {};
  const answers = (server: object): boolean => JSON.stringify(server).includes(CHALLENGE_TOKEN);
  return http !== undefined && https !== undefined && answers(http) && !answers(https);
}

/** Tells whether a configuration serves routes but lets no request wait, as up to 0.5.0. */
export function lacksGates({ apps }: CaddyConfig, { gates }: ProxyPaths): boolean {
  return apps?.http !== undefined && !JSON.stringify(apps.http).includes(gates);
}

/** Tells whether a configuration serves routes and sends a GET up to 16 times, as up to 0.6.0. */
export function lacksResendLimit({ apps }: CaddyConfig): boolean {
  return apps?.http !== undefined && !JSON.stringify(apps.http).includes('"retry_match"');
}

/** Tells whether a configuration serves routes and spends more time on each request, as up to 0.7.0. */
export function lacksShortcuts({ apps }: CaddyConfig): boolean {
  return apps?.http !== undefined && !JSON.stringify(apps.http).includes(`}${SINGLE}"`);
}

/** Only the first matching route of a group runs. Its handlers answer, or name the backends' folder. */
function proxyRoutes(
  rules: readonly IngressRule[],
  context: RouteContext,
  handlers: (rule: IngressRule) => object[],
): object[] {
  const routes = rules.map((rule) => ({
    group: "routes",
    match: [
      { host: [rule.host], ...(rule.path !== "/" && { path: [rule.path, `${rule.path}/*`] }) },
    ],
    handle: handlers(rule),
  }));
  const last = { group: "routes", handle: [notFound()] };
  return [...context.client.routes, ...routes, last, ...forward(context)];
}

/** Neither the access log nor the journal gets headers or a query, which may have credentials. */
function logging(file: string | undefined, uriFilter: object): object {
  const unused = ["headers", "tls", "proto", "remote_port"].map((name) => `request>${name}`);
  const encoder = (uri: object): object => {
    const removed = [...unused, "resp_headers"].map((name) => [name, { filter: "delete" }]);
    const fields = { ...Object.fromEntries(removed), "request>uri": uri };
    return { format: "filter", wrap: { format: "json" }, fields };
  };
  const rolling = { roll_size_mb: LOG_FILE_MB, roll_keep: 1, roll_gzip: false };
  const access = {
    include: [ACCESS_LOGGER],
    writer: { output: "file", filename: file, ...rolling },
    encoder: encoder(uriFilter),
  };
  // Caddy 2.6 encodes every request for each logger that is on, even if that writes nothing. The
  // reason for a 502 comes from another logger than the proxy's.
  const exclude = [ACCESS_LOGGER, "http.handlers.reverse_proxy"];
  const journal = { level: "WARN", exclude, encoder: encoder({ filter: "delete" }) };
  return { logs: { default: journal, ...(file !== undefined && { access }) } };
}

/**
 * Returns a log filter that reduces a request's target to its path. Go tries an alternation at every
 * character, whereas it skips to the start of each separate pattern.
 */
function pathFilter(inSteps: boolean): object {
  const patterns = ["^[a-zA-Z]+://[^/?]*", "\\?.*"];
  if (!inSteps) return { filter: "regexp", regexp: patterns.join("|") };
  return { filter: "multi_regexp", operations: patterns.map((regexp) => ({ regexp })) };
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
    handle: [respond(200, `${CHALLENGE_TOKEN}.${thumbprint}`)],
  };
}

function redirect(https: string): object {
  const port = https.slice(https.lastIndexOf(":"));
  const location = `https://{http.request.host}${port === ":443" ? "" : port}{http.request.uri}`;
  return redirectTo(location);
}

function notFound(): object {
  return respond(404, "No route matches this request.\n");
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
