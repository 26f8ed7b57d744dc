import type { IngressRule } from "@flotilla/units";
import { routeName } from "../route-table.js";
import { routeId, SINGLE, SLOTS } from "./backend-files.js";
import type { ClientAddress } from "./client-address.js";

/** The inputs that all of a machine's routes share. */
export interface Forwarding {
  /** The directory of `BackendFiles`. */
  readonly backends: string;
  /** The directory of `RequestGates`, and the longest wait. Without them, no request waits. */
  readonly gates: { readonly directory: string; readonly waitMs: number } | undefined;
  readonly client: ClientAddress;
  /** Caddy is 2.7 or newer, and can keep WebSockets open across a reload. */
  readonly keepsStreams: boolean;
  /** If false, a GET may reach its backends as often as a connection is attempted. */
  readonly limitsResends: boolean;
  /** If false, a route's only backend is found through its buckets. */
  readonly findsSingles: boolean;
  /** Caddy can take a file from a listing without opening it. */
  readonly skipsOpen: boolean;
  /** The name of the route whose backends' certificates are verified, and the settings that do so. */
  readonly verified: { readonly route: string; readonly tls: object } | undefined;
}

/** Additions to a `reverse_proxy` handler. */
interface ProxyOptions {
  readonly transport?: object;
  readonly set?: Readonly<Record<string, readonly string[]>>;
  readonly remove?: readonly string[];
  /** The backend may come from {@link singleLookUp}. */
  readonly maybeSingle?: boolean;
}

/** Routes that find a route's backends, and the matchers of which one holds if they did. */
interface Search {
  readonly routes: object[];
  readonly match: object[];
  readonly maybeSingle: boolean;
}

/** The name of the file that a `file` matcher has found, after a slash. */
const FILE_NAME = "{http.matchers.file.relative}";

/** The most requests that wait in one proxy for the backends of all routes. */
const WAITING_MAX = 4_096;

/** How often a GET is sent again after a backend has accepted it and not answered. It may be the cause. */
const RESENDS_MAX = 2;

/**
 * Older Caddys close the body after a failed dial, so the retry fails. This placeholder replaces it
 * with a copy in memory, here for bodies below 100 kB. After forward authentication or a wait it would
 * destroy the body, because Caddy continues with a copy of the request.
 */
export const BUFFER_BODY: object = {
  match: [{ header_regexp: { "Content-Length": { pattern: "^[1-9][0-9]{0,4}$" } } }],
  handle: [{ handler: "vars", body: "{http.request.body}" }],
};

/** Returns a handler that answers with a text. */
export function respond(status: number, body: string): object {
  const headers = { "Content-Type": ["text/plain; charset=utf-8"] };
  return { handler: "static_response", status_code: status, headers, body };
}

/** Returns a handler that redirects. `location` may have placeholders. */
export function redirectTo(location: string, status = 308): object {
  return { handler: "static_response", status_code: status, headers: { Location: [location] } };
}

/** Returns routes that proxy to the backends in the folder that the variable `route` names. */
export function forward(shared: Forwarding, rule?: IngressRule): object[] {
  const folder = "{http.vars.route}";
  const { routes: find, match, maybeSingle } = searchOf(shared, folder, rule);
  const send = {
    match,
    handle: [proxy(shared, "backends", { ...protocolOf(shared, rule), maybeSingle })],
  };
  const refuse = respond(503, "No healthy backend serves this route.\n");
  return [
    ...find,
    ...(rule?.forwardAuth ? [] : [BUFFER_BODY]),
    send,
    { handle: [...afterWaiting(shared, folder, [...find, send]), refuse] },
  ];
}

/**
 * Returns handlers that keep a request in Caddy while a folder has a gate, and then run `routes`.
 *
 * Caddy's retries cannot do this: they never look for other backends, a reload aborts them, and older
 * versions lose a large body. So Caddy sends the gate a request without the body, as it does for
 * forward authentication. That always ends with an error; see `RequestGates`.
 */
export function afterWaiting({ gates }: Forwarding, folder: string, routes: object[]): object[] {
  if (gates === undefined) return [];
  const wait = {
    handler: "reverse_proxy",
    upstreams: [{ dial: `unix/${gates.directory}/${folder}`, max_requests: WAITING_MAX }],
    rewrite: { method: "GET", uri: "/flotilla-gate?" },
    headers: { request: { delete: ["Authorization", "Cookie"] } },
    transport: {
      protocol: "http",
      keep_alive: { enabled: false },
      // The request's own deadline. The gate stays for as long as the replacement takes.
      response_header_timeout: `${gates.waitMs}ms`,
    },
  };
  return [{ handler: "subroute", routes: [{ handle: [wait] }], errors: { routes } }];
}

/** Returns routes that find backends as `BackendFiles` describes, and store them in a variable. */
export function lookUp(
  { backends, skipsOpen }: Forwarding,
  folder: string,
  variable: string,
  preferred: readonly string[] = [],
): object[] {
  const glob = `/${folder}/{http.regexp.bucket.1},*`;
  // A rename between Caddy's listing and its opening hides the file from one attempt. One listing is
  // atomic if it takes one system call, as it does without the many files of affinity.
  const attempts =
    skipsOpen && preferred.length === 0
      ? onlyListing(glob)
      : { try_files: [...preferred, glob, glob, glob] };
  return [
    { handle: [{ handler: "vars", bucket: "{http.request.uuid}" }] },
    { match: [capture("bucket", "^(.)")] },
    {
      match: [{ file: { root: backends, ...attempts } }],
      handle: [{ handler: "vars", [variable]: FILE_NAME }],
    },
  ];
}

/** Returns a matcher that holds if {@link lookUp} found backends. It must precede {@link proxy}. */
export function found(variable: string): object {
  return capture(variable, `${",([^,]+)".repeat(SLOTS)}$`);
}

/** Returns a `reverse_proxy` handler for the backends in a variable. */
export function proxy(
  { client, keepsStreams, limitsResends }: Forwarding,
  variable: string,
  { transport, set, remove = [], maybeSingle }: ProxyOptions,
): object {
  const slots = Array.from({ length: SLOTS }, (_, slot) => slot + 1);
  // Only one of the two placeholders has a value.
  const single = maybeSingle ? "{http.vars.single}" : "";
  return {
    handler: "reverse_proxy",
    upstreams: slots.map((slot) => ({ dial: `{http.regexp.${variable}.${slot}}${single}` })),
    // Caddy retries every request whose connection failed. The round robin is shared with other
    // requests, so one of them may pick a dead backend many times.
    load_balancing: {
      selection_policy: { policy: "round_robin" },
      retries: 15,
      try_duration: "10s",
      try_interval: "50ms",
      ...(limitsResends && { retry_match: resendMatchers(variable) }),
    },
    transport: {
      protocol: "http",
      dial_timeout: "500ms",
      // A request on a pooled connection to a dead machine hangs, whereas a dial times out and is
      // retried. So connections are reused only under load, where new ones would exhaust the ports.
      keep_alive: { idle_timeout: "25ms", probe_interval: "1s", max_idle_conns_per_host: 256 },
      compression: false,
      ...transport,
    },
    headers: {
      request: {
        set: { ...client.headers, ...set },
        // CGI and WSGI servers read an underscore as a dash.
        delete: ["Forwarded", "X_Forwarded_For", "X_Real_Ip", ...remove],
      },
    },
    ...client.proxy,
    ...(keepsStreams && { stream_close_delay: "24h" }),
  };
}

/**
 * Returns matchers that hold the first {@link RESENDS_MAX} times that a GET's backend fails to answer.
 *
 * `retries` counts failed connections too, but Caddy evaluates `retry_match` only after other errors.
 * So each matcher can be used once: it leaves a capture of `variable`, and fails if that exists. `not`
 * gives the two steps an order. An expression would not do, because Caddy 2.11 also tests it on responses.
 */
function resendMatchers(variable: string): object[] {
  return Array.from({ length: RESENDS_MAX }, (_, index) => {
    const name = `resend_${variable}_${index}`;
    const isUsed = { vars: { [variable]: [`{http.regexp.${name}.1}`] } };
    const markAsUsed = { vars_regexp: { [variable]: { name, pattern: "^(.+)$" } } };
    return { method: ["GET"], not: [isUsed, { not: [markAsUsed] }] };
  });
}

function protocolOf({ verified }: Forwarding, rule: IngressRule | undefined): ProxyOptions {
  if (rule?.protocol === undefined) return {};
  if (rule.protocol === "h2c") return { transport: { versions: ["h2c", "2"] } };
  // Backends are reached by address, and mostly have self-signed certificates.
  const unverified = { insecure_skip_verify: true, server_name: rule.host.replace("*.", "") };
  const tls = verified?.route === routeName(rule) ? verified.tls : unverified;
  // Caddy 2.11 would send the backend's address instead.
  return { transport: { tls }, set: { Host: ["{http.request.hostport}"] } };
}

function searchOf(shared: Forwarding, folder: string, rule: IngressRule | undefined): Search {
  const inBuckets = { match: [found("backends")], maybeSingle: false };
  if (rule?.affinity) return { ...inBuckets, routes: stickyLookUp(shared, folder, rule) };
  const routes = lookUp(shared, folder, "backends");
  return shared.findsSingles ? singleLookUp(shared, folder, routes) : { ...inBuckets, routes };
}

/** Stores the address of a route's only backend in the variable `single`, or else runs `otherwise`. */
function singleLookUp(
  { backends, skipsOpen }: Forwarding,
  folder: string,
  otherwise: object[],
): Search {
  const attempts = skipsOpen ? onlyListing("*") : { try_files: ["*"] };
  const clear = { handler: "vars", single: "" };
  const routes = [
    { handle: [clear] },
    {
      match: [{ file: { root: `${backends}/${folder}${SINGLE}`, ...attempts } }],
      // Caddy dials `tcp/ADDRESS`, so no pattern has to remove the slash. `resendMatchers` need `backends`.
      handle: [{ handler: "vars", single: `tcp${FILE_NAME}`, backends: FILE_NAME }],
    },
    {
      match: [{ vars: { single: ["", "tcp/*"] } }],
      handle: [clear, { handler: "subroute", routes: otherwise }],
    },
  ];
  const match = [{ not: [{ vars: { single: [""] } }] }, found("backends")];
  return { routes, match, maybeSingle: true };
}

/** Matches a file without opening it. If there is none, later versions of 2.11 match the glob's own text. */
function onlyListing(glob: string): object {
  return { try_files: [glob], try_policy: "first_exist_fallback" };
}

/** Caddy's own cookie policy hashes the text of `dial`, which here is only a placeholder. */
function stickyLookUp(shared: Forwarding, folder: string, rule: IngressRule): object[] {
  const name = `flotilla-${routeId(routeName(rule)).slice(0, 8)}`;
  const flags = `Path=/; HttpOnly; SameSite=Lax${rule.tls === "off" ? "" : "; Secure"}`;
  const pattern = `(?:^|; *)${name}=([0-9a-f]{16})(?:;|$)`;
  const cookie = { "Set-Cookie": [`${name}={http.regexp.pin.1}; ${flags}`] };
  return [
    { match: [{ header_regexp: { Cookie: { name: "cookie", pattern } } }] },
    ...lookUp(shared, folder, "pin", [`/${folder}/{http.regexp.cookie.1},*`]),
    {
      match: [capture("pin", "([0-9a-f]{16}),([^,]+)$")],
      handle: [
        { handler: "vars", backends: ",{http.regexp.pin.2}".repeat(SLOTS) },
        { handler: "vars", token: "{http.regexp.pin.1}" },
      ],
    },
    {
      match: [{ ...found("backends"), not: [{ vars: { token: ["{http.regexp.cookie.1}"] } }] }],
      handle: [{ handler: "headers", response: { add: cookie } }],
    },
  ];
}

/** Caddy 2.6 applies vars_regexp only to variables, so each placeholder is copied into one. */
function capture(name: string, pattern: string): object {
  return { vars_regexp: { [name]: { name, pattern } } };
}
