import type { IncomingMessage, ServerResponse } from "node:http";
import { createRequire } from "node:module";
import type { Route } from "@flotilla/client";
import type { API_PREFIX } from "@flotilla/client/internal";
import { BODY_BYTES_MAX } from "@flotilla/internal";
import { NodeError } from "../errors.js";
import { USER_ROLES } from "../state/membership/identity.js";
import type { Access } from "./auth/authenticator.js";
import type { Caller } from "./auth/caller.js";
import { hideFromReader, isReader } from "./auth/readers/index.js";
import { describeError } from "./http-errors.js";
import { checkJsonDepth } from "./json-depth.js";
import { noteOutcome, type Observer, type Outcome, outcomeOf } from "./observed-request.js";
import type { ResponseOf } from "./responses.js";

/** An authorized request. To send a body, a function takes a {@link CallOf} its route. */
export interface Call<Response = ServerResponse> {
  readonly request: IncomingMessage;
  readonly response: Response;
  readonly query: URLSearchParams;
  /** The values of the pattern's `:names`, decoded. */
  readonly parameters: Readonly<Record<string, string>>;
  /** Aborts when the client goes away. */
  readonly signal: AbortSignal;
  readonly caller: Caller;
}

/** A request to one route, with the response that the API declares for it. */
export type CallOf<R extends Route | PeerRoute> = Call<ResponseOf<R>>;

/** Looks at a request before it is routed; throws NodeError to refuse it. */
export type Guard = (path: string, call: Pick<Call, "request" | "response">) => void;

/** Returns the sender of a request, or throws NodeError if it lacks the access. */
export type Allow = (needed: Access) => Caller;

export type Handler<Response = ServerResponse> = (call: Call<Response>) => Promise<void> | void;

/** A route that only other nodes call. */
export type PeerRoute = `${"GET" | "POST" | "PUT" | "DELETE"} ${typeof API_PREFIX}/local/${string}`;

/** Access options of a {@link PeerRoute}. Public routes take their role from openapi.json. */
export interface RouteOptions {
  /** Marks a public route that a worker cannot answer, although it writes nothing. */
  readonly manager?: boolean;
  /** Lets workers call it too. By default only managers may. */
  readonly workers?: boolean;
  /** Lets anyone call it. The handler must authenticate the request itself. */
  readonly anonymous?: boolean;
}

/** Sees authorized requests of users before their handler does. Resolves to true if it has answered. */
export type Interceptor = (
  call: Call,
  route: { readonly path: string; readonly needsManager: boolean },
) => Promise<boolean>;

/**
 * Decides on a request of a caller that is limited to `project`, before the handler runs. Rejects
 * to refuse it. It may read the body with {@link readJson}; the handler then gets the same value.
 */
export type ProjectGate = (route: Route, call: Call, project: string) => Promise<void>;

/** Names the container for which a machine makes a request. */
export const ON_BEHALF_HEADER = "flotilla-on-behalf-of";

/**
 * Returns the caller of a request with {@link ON_BEHALF_HEADER}, which `machine` has sent. Rejects
 * unless that container may make it. It may read the body with {@link readJson}.
 */
export type Deputy = (request: IncomingMessage, machine: Caller) => Promise<Caller>;

/** A matched request, and the steps that answer it. */
interface Target {
  readonly route: string;
  readonly path: string;
  readonly access: Access;
  readonly needsManager: boolean;
  readonly run: (call: Call) => Promise<void> | void;
}

interface Entry {
  readonly route: string;
  readonly method: string;
  readonly parts: readonly string[];
  readonly access: Access;
  readonly needsManager: boolean;
  readonly handler: Handler;
}

/** A handler that does its own authorization and error formatting. */
export type MountHandler = (call: Omit<Call, "caller">, allow: Allow) => Promise<void> | void;

/** Serves files that contain no cluster data, to any caller. */
export type FileHandler = (request: IncomingMessage, response: ServerResponse) => Promise<void>;

interface OpenApi {
  readonly paths: Readonly<Record<string, Readonly<Record<string, { readonly "x-role": Access }>>>>;
}

/** The OpenAPI description defines the role that each public route requires. */
const { paths } = createRequire(import.meta.url)("@flotilla/client/openapi.json") as OpenApi;

function accessOf(method: string, pattern: string, options: RouteOptions): Access {
  const path = pattern.replaceAll(/:(\w+)/g, "{$1}");
  const peers = options.anonymous ? "none" : options.workers ? "machine" : "peer";
  return paths[path]?.[method.toLowerCase()]?.["x-role"] ?? peers;
}

/** Finds the handler of a request by method and path; `:name` matches one part of the path. */
export class Router {
  readonly #routes: Entry[] = [];
  readonly #mounts = new Map<string, MountHandler>();
  readonly #files = new Map<string, FileHandler>();
  #guard: Guard = () => undefined;
  #interceptor: Interceptor | undefined;
  #projectGate: ProjectGate | undefined;
  #observer: Observer | undefined;
  #deputy: Deputy | undefined;

  guard(guard: Guard): this {
    this.#guard = guard;
    return this;
  }

  intercept(interceptor: Interceptor): this {
    this.#interceptor = interceptor;
    return this;
  }

  /** Without a gate, callers that are limited to a project are refused. Mounts always refuse them. */
  limit(gate: ProjectGate): this {
    this.#projectGate = gate;
    return this;
  }

  deputize(deputy: Deputy): this {
    this.#deputy = deputy;
    return this;
  }

  observe(observer: Observer): this {
    this.#observer = observer;
    return this;
  }

  on<R extends Route | PeerRoute>(
    route: R,
    typed: Handler<ResponseOf<NoInfer<R>>>,
    options: RouteOptions = {},
  ): this {
    const handler = typed as Handler;
    const [method = "", pattern = ""] = route.split(" ");
    const access = accessOf(method, pattern, options);
    const needsManager = options.manager === true;
    this.#routes.push({ route, method, parts: pattern.split("/"), access, needsManager, handler });
    return this;
  }

  /** Gives everything at and below a path to one handler. */
  mount(prefix: string, handler: MountHandler): this {
    this.#mounts.set(prefix, handler);
    return this;
  }

  /** Like {@link mount}, without authentication. */
  serveFiles(prefix: string, handler: FileHandler): this {
    this.#files.set(prefix, handler);
    return this;
  }

  async handle(request: IncomingMessage, response: ServerResponse, allow: Allow): Promise<void> {
    const url = new URL(request.url ?? "/", "http://node");
    for (const [prefix, handler] of this.#files) {
      if (`${url.pathname}/`.startsWith(`${prefix}/`)) return await handler(request, response);
    }
    const abort = new AbortController();
    response.once("close", () => abort.abort());
    const call = { request, response, query: url.searchParams, signal: abort.signal };
    for (const [prefix, handler] of this.#mounts) {
      if (url.pathname !== prefix && !url.pathname.startsWith(`${prefix}/`)) continue;
      const parameters = { path: url.pathname.slice(prefix.length) };
      return await this.#serveMount(prefix, handler, { ...call, parameters }, allow);
    }
    this.#guard(url.pathname, call);
    const parts = url.pathname.split("/");
    const allowed: string[] = [];
    for (const entry of this.#routes) {
      const parameters = match(entry.parts, parts);
      if (parameters === undefined) continue;
      if (entry.method !== request.method) {
        allowed.push(entry.method);
        continue;
      }
      const run = async (authorized: Call): Promise<void> => {
        const { caller } = authorized;
        if (caller.project !== undefined) {
          if (this.#projectGate === undefined) throw limitedRefusal(caller, entry.route);
          await this.#projectGate(entry.route as Route, authorized, caller.project);
        }
        if (isReader(caller)) hideFromReader(entry.route, authorized);
        await entry.handler(authorized);
      };
      const target = { ...entry, path: url.pathname, run };
      const actor = await this.#actorOf(request, allow);
      return await this.#serve(target, { ...call, parameters }, actor ? () => actor : allow);
    }
    if (allowed.length > 0) {
      response.setHeader("allow", allowed.join(", "));
      throw new NodeError(
        "bad-request",
        `method ${request.method} is not allowed for ${url.pathname}`,
        {
          hint: `allowed methods: ${allowed.join(", ")}`,
        },
      );
    }
    throw new NodeError("not-found", `no such route: ${url.pathname}`, { reason: "no-such-route" });
  }

  #actorOf(request: IncomingMessage, allow: Allow): Promise<Caller> | undefined {
    if (request.headers[ON_BEHALF_HEADER] === undefined) return undefined;
    return this.#deputy?.(request, allow("machine"));
  }

  async #serveMount(
    prefix: string,
    handler: MountHandler,
    call: Omit<Call, "caller">,
    allow: Allow,
  ): Promise<void> {
    const route = `${call.request.method} ${prefix}/:path`;
    const path = prefix + call.parameters["path"];
    const unlimited: Allow = (needed) => {
      const caller = allow(needed);
      if (caller.project !== undefined) throw limitedRefusal(caller, prefix);
      return caller;
    };
    const run = () => handler(call, unlimited);
    // The handler reports a failed authentication in its own format, unless a worker forwards.
    const isLenient = this.#interceptor === undefined;
    const target = { route, path, access: "read", needsManager: false, run } as const;
    await this.#serve(target, call, allow, isLenient ? run : undefined);
  }

  async #serve(
    { route, path, access, needsManager, run }: Target,
    call: Omit<Call, "caller">,
    allow: Allow,
    onRefusal?: () => Promise<void> | void,
  ): Promise<void> {
    const { request, response, parameters, query } = call;
    const isPublic = USER_ROLES.some((role) => role === access);
    const authorized = attempt(() => allow(access));
    const caller = authorized.value ?? (isPublic ? attempt(() => allow("read")).value : undefined);
    let settle: (outcome: Outcome) => void = () => undefined;
    const outcome = new Promise<Outcome>((resolve) => {
      settle = resolve;
    });
    this.#observer?.({ request, route, access, parameters, query, caller, outcome });
    let forwarded = false;
    try {
      if (authorized.value === undefined) {
        if (onRefusal === undefined) throw authorized.error;
        await onRefusal();
      } else {
        const full = { ...call, caller: authorized.value };
        if (isPublic && this.#interceptor !== undefined) {
          forwarded = await this.#interceptor(full, { path, needsManager });
        }
        if (!forwarded) await run(full);
      }
      settle(outcomeOf(response, forwarded));
    } catch (error) {
      const status = response.headersSent ? response.statusCode : describeError(error)[0];
      settle({ ...outcomeOf(response, forwarded), status, error });
      throw error;
    }
  }
}

/** Returns the error for a request that a caller may not make because it is limited to a project. */
export function limitedRefusal({ name, project }: Caller, what: string): NodeError {
  return new NodeError("not-allowed", `${name} is limited to project ${project}`, {
    hint: `${what} needs a credential that was created without --project`,
  });
}

function attempt<T>(work: () => T): { readonly value?: T; readonly error?: unknown } {
  try {
    return { value: work() };
  } catch (error) {
    return { error };
  }
}

function match(
  pattern: readonly string[],
  parts: readonly string[],
): Record<string, string> | undefined {
  if (pattern.length !== parts.length) return undefined;
  const parameters: Record<string, string> = {};
  for (const [i, part] of pattern.entries()) {
    const actual = parts[i] ?? "";
    if (part.startsWith(":")) {
      try {
        parameters[part.slice(1)] = decodeURIComponent(actual);
      } catch {
        return undefined;
      }
    } else if (part !== actual) return undefined;
  }
  return parameters;
}

/**
 * Reads a JSON body. Other content types are refused, because a web page cannot send
 * `application/json` without a preflight.
 */
export async function readJson(request: IncomingMessage): Promise<unknown> {
  if (!/^application\/json\b/.test(request.headers["content-type"] ?? "")) {
    throw new NodeError("bad-request", "the request's content-type must be application/json");
  }
  return readBody(request);
}

/** Timeout for receiving a request body, in milliseconds. */
const BODY_MS = 60_000;

/** Awaits a read of the request body, and destroys the connection if it times out. */
export async function inTime<T>(request: IncomingMessage, reading: Promise<T>): Promise<T> {
  const late = setTimeout(() => request.destroy(), BODY_MS);
  try {
    return await reading;
  } finally {
    clearTimeout(late);
  }
}

const bodies = new WeakMap<IncomingMessage, Promise<unknown>>();

/** Parses the request body as JSON, whatever its content type. A second call gets the same value. */
export async function readBody(request: IncomingMessage): Promise<unknown> {
  const reading = bodies.get(request) ?? inTime(request, parseBody(request));
  bodies.set(request, reading);
  const body = await reading;
  noteOutcome(request, { body });
  return body;
}

async function parseBody(request: IncomingMessage): Promise<unknown> {
  const chunks: Buffer[] = [];
  let size = 0;
  for await (const chunk of request as AsyncIterable<Buffer>) {
    size += chunk.length;
    if (size > BODY_BYTES_MAX) throw new NodeError("bad-request", "the body is larger than 4 MiB");
    chunks.push(chunk);
  }
  const body = Buffer.concat(chunks);
  checkJsonDepth(body);
  try {
    return JSON.parse(body.toString("utf8"));
  } catch (error) {
    throw new NodeError("bad-request", "the body is not JSON", { cause: error });
  }
}
