import type { IngressForwardAuth, IngressRule } from "@flotilla/units";
import { hostCovers } from "../protection.js";
import { type RouteRule, routeName } from "../route-table.js";
import { authFolder, routeFolder } from "./backend-files.js";
import {
  afterWaiting,
  BUFFER_BODY,
  type Forwarding,
  forward,
  found,
  lookUp,
  proxy,
  redirectTo,
  respond,
} from "./forwarding.js";
import { type Login, loginHandlers } from "./logins.js";
import { pathGuards } from "./path-guards.js";

/** The inputs of {@link routeHandlers} besides the rule. */
export interface RouteContext extends Forwarding {
  /** The rules of the protected routes. */
  readonly guarded: readonly IngressRule[];
  /** The host names that have a route for `/`, and so leave no request to a wildcard. */
  readonly wholeHosts: ReadonlySet<string>;
  /** By route name. A route with `basic-auth=` that has none is closed. */
  readonly logins: ReadonlyMap<string, Login>;
  /**
   * The names of the routes whose protection is unknown. An empty folder would not keep them closed,
   * because their backends return before the configuration that has the protection.
   */
  readonly suspended?: ReadonlySet<string> | undefined;
}

/** Event streams are left out, because Caddy 2.6 would buffer them. */
const COMPRESSIBLE = [
  ..."html plain css csv javascript markdown xml".split(" ").map((one) => `text/${one}*`),
  ..."javascript json wasm xml".split(" ").map((one) => `application/${one}*`),
  "*+json*",
  "*+xml*",
];

/**
 * Returns the handlers of a route. They answer the request, or leave it to the `forward` routes that
 * follow all others. A route without options has one handler.
 */
export function routeHandlers(rule: RouteRule, context: RouteContext): object[] {
  if (context.suspended?.has(routeName(rule))) return [respond(503, "This route is closed.\n")];

  const { redirect } = rule;
  const path = rule.stripPath ?? rule.path;
  const strip = rule.strip && path !== "/" ? [{ handler: "rewrite", strip_path_prefix: path }] : [];
  const select = [{ handler: "vars", route: routeFolder(rule) }, ...strip];
  const before = [
    ...responseHeaders(rule),
    ...(redirect === undefined ? pathGuards(rule, context.guarded) : []),
    ...protection(rule, context),
    ...bodyLimit(rule),
    ...(rule.compress ? [{ handle: [encode()] }] : []),
    ...(redirect && strip.length > 0 ? redirectOfPrefix(path, redirect) : []),
  ];
  const after = redirect ? redirectWithPath(redirect, strip.length > 0) : [];
  const isSpecial = !redirect && (rule.protocol ?? rule.affinity ?? rule.forwardAuth);
  const own = isSpecial ? forward(context, rule) : after;
  if (before.length + own.length === 0) return select;
  return [{ handler: "subroute", routes: [...before, { handle: select }, ...own] }];
}

/** After `/old` is stripped from `/old%2F@x`, the rest would continue the URL's host name. */
function redirectWithPath(location: string, isStripped: boolean): object[] {
  const uri = "{http.request.uri}";
  const withSlash = {
    match: [{ expression: `!${uri}.matches('^/')` }],
    handle: [redirectTo(`${location}/${uri}`)],
  };
  return [...(isStripped ? [withSlash] : []), { handle: [redirectTo(`${location}${uri}`)] }];
}

/** Caddy turns the empty path that is left after stripping into a slash. */
function redirectOfPrefix(path: string, location: string): object[] {
  const query = "{http.request.uri.query}";
  return [
    { match: [{ path: [path], expression: `${query} == ''` }], handle: [redirectTo(location)] },
    { match: [{ path: [path] }], handle: [redirectTo(`${location}?${query}`)] },
  ];
}

function protection(rule: IngressRule, context: RouteContext): object[] {
  const { allow, basicAuth, forwardAuth, host } = rule;
  const routes: object[] = [];
  if (allow !== undefined) {
    const handle = [respond(403, "Your address may not use this route.\n")];
    routes.push({ match: [{ not: [context.client.within(allow)] }], handle });
  }
  if (basicAuth !== undefined) {
    const login = context.logins.get(routeName(rule));
    const closed = respond(503, "The users of this route are not available.\n");
    routes.push({ handle: login ? loginHandlers(login, host) : [closed] });
  }
  routes.push(...discardIdentity(host, context));
  return forwardAuth ? [...routes, ...askService(forwardAuth, context)] : routes;
}

/** A host name's other routes may lead to the same backend, which trusts the headers of `forward-auth`. */
function discardIdentity(host: string, { guarded, wholeHosts }: RouteContext): object[] {
  const servesPart = (wildcard: string, name: string): boolean =>
    hostCovers(wildcard, name) && !wholeHosts.has(name);
  const removal = (rules: readonly IngressRule[]): object[] => {
    const trusted = rules
      .flatMap(({ forwardAuth }) => forwardAuth?.headers ?? [])
      .filter((name) => !/^(authorization|cookie)$/i.test(name));
    // CGI and WSGI servers read an underscore as a dash, and PHP also a dot.
    return trusted.length > 0 ? [removeHeaders([...trusted, "*_*", "*.*"])] : [];
  };
  const below = guarded.filter((other) => other.host !== host && servesPart(host, other.host));
  return [
    ...removal(guarded.filter((other) => other.host === host || servesPart(other.host, host))),
    ...below.flatMap((other) =>
      removal([other]).map((route) => ({ match: [{ host: [other.host] }], ...route })),
    ),
  ];
}

/** Follows Caddy's `forward_auth` directive. Any answer but 2xx goes to the client. */
function askService(auth: IngressForwardAuth, context: RouteContext): object[] {
  const { uri, headers, signIn } = auth;
  const copies = headers.flatMap((name) => [
    removeHeaders([name]),
    { handle: [{ handler: "vars", copied: `{http.reverse_proxy.header.${canonical(name)}}` }] },
    {
      match: [{ not: [{ vars: { copied: [""] } }] }],
      handle: [{ handler: "headers", request: { set: { [name]: ["{http.vars.copied}"] } } }],
    },
  ]);
  const origin = signIn?.startsWith("/") ? "" : "{http.request.scheme}://{http.request.hostport}";
  const toSignIn = {
    match: { status_code: [401] },
    routes: [{ handle: [redirectTo(`${signIn}?rd=${origin}{http.request.uri}`, 302)] }],
  };
  const ask = {
    ...proxy(context, "auth", {
      // Caddy keeps the address to dial in the request, where the backend's proxy overwrites it. A
      // late dial would put a connection to the backend into this pool (caddyserver/caddy#7859).
      transport: { keep_alive: { enabled: false } },
      set: {
        "X-Forwarded-Method": ["{http.request.method}"],
        "X-Forwarded-Uri": ["{http.request.uri}"],
      },
      // Services that also work with nginx may prefer these.
      remove: ["X-Original-Url", "X-Original-Uri", "X-Original-Method"],
    }),
    // Without a question mark, Caddy would keep the client's query.
    rewrite: { method: "GET", uri: uri.includes("?") ? uri : `${uri}?` },
    handle_response: [
      // Caddy skips an entry without routes.
      { match: { status_code: [2] }, routes: [{ handle: [{ handler: "vars" }] }, ...copies] },
      ...(signIn === undefined ? [] : [toSignIn]),
    ],
  };
  const down = respond(503, "The authentication service is not available.\n");
  const find = lookUp(context, authFolder(auth), "auth");
  const isMissing = [{ not: [found("auth")] }];
  const wait = afterWaiting(context, authFolder(auth), find);
  return [
    ...find,
    ...(wait.length > 0 ? [BUFFER_BODY, { match: isMissing, handle: wait }] : []),
    { match: isMissing, handle: [down] },
    ...(headers.length > 0 ? [keepAcrossProxy(headers)] : []),
    ...(wait.length > 0 ? [] : [BUFFER_BODY]),
    { handle: [ask] },
  ];
}

/** A proxy drops the headers that `Connection` names. No header that is copied has `!` in its name. */
function keepAcrossProxy(names: readonly string[]): object {
  const replace = { Connection: [{ search_regexp: `(?i)${names.join("|")}`, replace: "!" }] };
  return { handle: [{ handler: "headers", request: { replace } }] };
}

function responseHeaders({ headers = [] }: IngressRule): object[] {
  if (headers.length === 0) return [];
  // Caddy expands placeholders such as {env.X} and {file.X}, unless the brace is escaped.
  const values = headers.map(([name, value]) => [name, [value.replaceAll("{", "\\{")]]);
  const response = {
    set: Object.fromEntries(values),
    delete: headers.flatMap(([name, value]) => (value === "" ? name : [])),
  };
  // The first applies to Caddy's own errors, and the second replaces the backend's values.
  const handle = [response, { ...response, deferred: true }];
  return [{ handle: handle.map((one) => ({ handler: "headers", response: one })) }];
}

function bodyLimit({ maxBody }: IngressRule): object[] {
  if (maxBody === undefined) return [];
  const length = "{http.request.header.Content-Length}";
  return [
    {
      match: [{ expression: `${length}.matches('^[0-9]+$') && double(${length}) > ${maxBody}.0` }],
      handle: [respond(413, "The request body is too large.\n")],
    },
    { handle: [{ handler: "request_body", max_size: maxBody }] },
  ];
}

function encode(): object {
  return {
    handler: "encode",
    encodings: { zstd: {}, gzip: {} },
    prefer: ["zstd", "gzip"],
    match: { headers: { "Content-Type": COMPRESSIBLE } },
  };
}

function removeHeaders(names: readonly string[]): object {
  return { handle: [{ handler: "headers", request: { delete: names } }] };
}

/** Go's spelling of a header name, which placeholders need. */
function canonical(name: string): string {
  return name.toLowerCase().replace(/(?:^|-)[a-z]/g, (start) => start.toUpperCase());
}
