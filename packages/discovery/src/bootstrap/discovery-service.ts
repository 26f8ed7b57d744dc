import { once } from "node:events";
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import { type AddressInfo, isIPv6 } from "node:net";
import { warnOfUnknownOptions } from "@flotilla/internal/options";
import { DiscoveryError } from "../errors.js";
import { DISCOVERY_SERVICE_OPTIONS } from "../known-options.js";
import { listenRefusal } from "../listen-refusal.js";
import { type RegistryNode, SIZE_MAX, TokenRegistry } from "./token-registry.js";

/** etcd's default cluster size, for a request that names none. */
const DEFAULT_SIZE = 3;
const CONNECTIONS_MAX = 1_024;
/** Limits a request body, which holds only a member's name and peer URLs. */
const BODY_BYTES_MAX = 16 * 1024;

/** Error codes of etcd's v2 API. */
const KEY_NOT_FOUND = 100;
const KEY_EXISTS = 105;

/** Options of {@link startDiscoveryService}. */
export interface DiscoveryServiceOptions {
  /** "127.0.0.1" by default. */
  readonly host?: string;
  /** The default, 0, picks a free port. */
  readonly port?: number;
  /** Called when a member registers, with its `name=peer-url` and its cluster's member count. */
  readonly onMember?: (member: string, count: number, size: number) => void;
}

/**
 * A running discovery service. `close` (or `await using`) frees the port and discards all tokens.
 */
export interface DiscoveryService extends AsyncDisposable {
  /** `http://HOST:PORT`. `GET /new?size=3` on this URL also creates a token. */
  readonly url: string;
  /** Creates a token for a cluster with this many initial members, and returns its URL. */
  createToken(size?: number): string;
  close(): Promise<void>;
}

/**
 * Starts a server for etcd's v2 discovery protocol, through which the initial members of a cluster
 * find each other. It works with `flotillad --discovery`, `etcd --discovery` and etcd up to 3.5.
 * Tokens are kept in memory, so it must run until every member has started once.
 *
 * @throws DiscoveryError "address-in-use", "listen-failed"
 * @example
 * ```ts
 * await using service = await startDiscoveryService({ host: "10.0.0.9", port: 8087 });
 * console.log(`start each machine with --discovery ${service.createToken(3)}`);
 * ```
 */
export async function startDiscoveryService(
  options: DiscoveryServiceOptions = {},
): Promise<DiscoveryService> {
  warnOfUnknownOptions("startDiscoveryService", options, DISCOVERY_SERVICE_OPTIONS);
  const { host = "127.0.0.1", port = 0, onMember } = options;
  const registry = new TokenRegistry();
  const server = createServer((request, response) => {
    const gone = new AbortController();
    response.once("close", () => gone.abort());
    answer(request, gone.signal, registry, onMember).then(
      ([status, body]) => send(response, status, body, registry.index),
      // The client disconnected, or its request body was too large.
      () => response.destroy(),
    );
  });
  server.maxConnections = CONNECTIONS_MAX;
  await listen(server, host, port);
  const bound = (server.address() as AddressInfo).port;
  const url = `http://${isIPv6(host) ? `[${host}]` : host}:${bound}`;
  const close = async (): Promise<void> => {
    if (!server.listening) return;
    server.close();
    server.closeAllConnections();
    await once(server, "close");
  };
  return {
    url,
    createToken(size = DEFAULT_SIZE) {
      if (isSize(size)) return `${url}/${registry.create(size)}`;
      const what = `size is ${size}, but must be an integer from 1 to ${SIZE_MAX}.`;
      throw new DiscoveryError("invalid-argument", what);
    },
    close,
    [Symbol.asyncDispose]: close,
  };
}

async function listen(server: Server, host: string, port: number): Promise<void> {
  try {
    server.listen(port, host);
    await once(server, "listening");
  } catch (error) {
    throw listenRefusal(error, "the discovery service", host, port);
  }
}

type Answer = readonly [status: number, body: string | object];

/** Handles one request. `signal` aborts when the connection closes. */
async function answer(
  request: IncomingMessage,
  signal: AbortSignal,
  registry: TokenRegistry,
  onMember: DiscoveryServiceOptions["onMember"],
): Promise<Answer> {
  const { method, headers } = request;
  const { pathname, searchParams } = new URL(request.url ?? "/", "http://service");
  const [token = "", id, ...rest] = pathname.split("/").filter(Boolean);
  if (token === "new") return newToken(searchParams.get("size"), headers.host ?? "", registry);
  const size = registry.size(token);
  const key = [id, ...rest].join("/");
  if (size === undefined || (key.includes("/") && key !== "_config/size")) return missing(pathname);
  if (key === "_config/size") return nodeReply("get", size);
  if (method === "PUT" && id !== undefined) {
    const value = new URLSearchParams(await readBody(request)).get("value") ?? "";
    const member = registry.register(token, id, value);
    if (member === undefined) return refusal(412, KEY_EXISTS, "Key already exists", pathname);
    onMember?.(value, registry.members(token).length, Number(size.value));
    return nodeReply("create", member, 201);
  }
  if (method !== "GET") return [405, "only GET, and PUT of a member, are allowed"];
  if (searchParams.get("wait") === "true") {
    const index = Number(searchParams.get("waitIndex") ?? registry.index + 1);
    return nodeReply("create", await registry.next(token, { index, id, signal }));
  }
  const nodes = registry.members(token);
  if (id === undefined) {
    return [200, { action: "get", node: { key: `/_etcd/registry/${token}`, dir: true, nodes } }];
  }
  const member = nodes.find((each) => each.key.endsWith(`/${id}`));
  return member === undefined ? missing(pathname) : nodeReply("get", member);
}

function newToken(asked: string | null, host: string, registry: TokenRegistry): Answer {
  const size = Number(asked || DEFAULT_SIZE);
  return isSize(size)
    ? [200, `http://${host}/${registry.create(size)}`]
    : [400, `size must be an integer from 1 to ${SIZE_MAX}`];
}

function isSize(size: number): boolean {
  return Number.isInteger(size) && size >= 1 && size <= SIZE_MAX;
}

function nodeReply(action: "get" | "create", node: RegistryNode, status = 200): Answer {
  return [status, { action, node }];
}

function missing(path: string): Answer {
  return refusal(404, KEY_NOT_FOUND, "Key not found", path);
}

function refusal(status: number, errorCode: number, message: string, cause: string): Answer {
  return [status, { errorCode, message, cause }];
}

async function readBody(request: IncomingMessage): Promise<string> {
  let body = "";
  for await (const chunk of request.setEncoding("utf8") as AsyncIterable<string>) {
    body += chunk;
    if (body.length > BODY_BYTES_MAX) throw new Error("request body is too large");
  }
  return body;
}

function send(
  response: ServerResponse,
  status: number,
  body: string | object,
  index: number,
): void {
  const isText = typeof body === "string";
  response.writeHead(status, {
    "content-type": isText ? "text/plain" : "application/json",
    // etcd's clients watch for changes after this index.
    "x-etcd-index": index,
  });
  response.end(isText ? body : JSON.stringify(body));
}
