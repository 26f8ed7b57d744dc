import { lookup } from "node:dns/promises";
import { once } from "node:events";
import { connect, createServer, type Socket } from "node:net";
import { messageOf } from "@flotilla/internal";
import {
  CLIENT_SRV_FLAGS,
  type ClientSrv,
  clientSrvOf,
  clientUrls,
} from "./bootstrap/client-srv.js";
import type { Names } from "./bootstrap/dns-srv.js";
import { durationMs } from "./flags/duration.js";
import { ignoredFlags } from "./flags/parse.js";
import { type FlagSpec, ignored, UsageError, yes } from "./flags/spec.js";
import { parseStart, startHelp } from "./flags/start-flags.js";

/** Maximum number of connections forwarded concurrently. Node closes further ones. */
const CONNECTIONS_MAX = 10_000;
/** How long an endpoint may take to accept a connection, in milliseconds. */
const DIAL_MS = 5_000;
const RETRY_DELAY_MS = 60_000;

export interface GatewayOptions {
  readonly listen: { readonly host: string; readonly port: number };
  readonly endpoints: readonly Endpoint[];
  /** If set, the endpoints are looked up in DNS instead. */
  readonly srv?: ClientSrv;
  /** How long an unreachable endpoint is skipped. */
  readonly retryDelayMs: number;
  /** Flags that were given and do nothing here, each with the reason. */
  readonly ignored: Readonly<Record<string, string>>;
}

interface Endpoint {
  readonly host: string;
  readonly port: number;
}

export interface RunningGateway {
  /** `host:port`, as bound. */
  readonly address: string;
  /** The endpoints that connections are forwarded to, as `host:port`. */
  readonly endpoints: readonly string[];
  stop(): void;
}

/** Flags of `etcd gateway start`, with etcd's defaults. */
export const GATEWAY_FLAGS = {
  endpoints: yes(
    "string",
    "127.0.0.1:2379",
    "Comma-separated addresses to forward connections to.",
  ),
  "listen-addr": yes("string", "127.0.0.1:23790", "Address to listen on."),
  "retry-delay": yes("duration", "1m", "Time to wait before retrying an unreachable endpoint."),
  ...CLIENT_SRV_FLAGS,
  "trusted-ca-file": ignored("string", "connections are forwarded unchanged"),
} as const satisfies Record<string, FlagSpec>;

/** Parses the arguments after `gateway`. Throws {@link UsageError}. */
export function parseGateway(argv: readonly string[]): GatewayOptions {
  const flags = parseStart("etcd gateway", argv, GATEWAY_FLAGS);
  const srv = clientSrvOf(flags);
  return {
    ...(srv === undefined ? {} : { srv }),
    listen: endpointOf(flags["listen-addr"] ?? "127.0.0.1:23790"),
    endpoints: (flags.endpoints ?? "127.0.0.1:2379").split(",").map(endpointOf),
    retryDelayMs: durationMs(flags["retry-delay"] ?? "") ?? RETRY_DELAY_MS,
    ignored: ignoredFlags(flags, GATEWAY_FLAGS),
  };
}

/** Returns the gateway's help text. `command` is the name that `etcd` was invoked by. */
export function gatewayHelp(command: string): string {
  return startHelp(`${command} gateway`, GATEWAY_FLAGS);
}

function endpointOf(text: string): Endpoint {
  const match = /^(?:https?:\/\/)?(\[[^\]]+\]|[^:/]+):(\d+)\/?$/.exec(text.trim());
  if (match === null) throw new UsageError(`etcd gateway: "${text}" is not of the form host:port`);
  return { host: (match[1] as string).replace(/^\[|\]$/g, ""), port: Number(match[2]) };
}

/**
 * Forwards TCP connections to the endpoints round-robin, whatever the protocol, so that clients
 * need only one address. An unreachable endpoint is skipped for a while.
 */
export async function startGateway(
  options: GatewayOptions,
  names?: Names,
): Promise<RunningGateway> {
  const { srv, retryDelayMs } = options;
  const endpoints =
    srv === undefined ? options.endpoints : (await clientUrls(srv, names)).map(endpointOf);
  const balancer = new Balancer(endpoints, retryDelayMs);
  const sockets = new Set<Socket>();
  const server = createServer({ noDelay: true, pauseOnConnect: true }, (client) => {
    sockets.add(client);
    client.once("close", () => sockets.delete(client));
    // Until the sockets are piped, nothing else handles the client's errors.
    client.on("error", () => client.destroy());
    void balancer.dial().then((endpoint) => {
      if (endpoint === null || client.destroyed) {
        endpoint?.destroy();
        client.destroy();
        return;
      }
      join(client, endpoint);
    });
  });
  server.maxConnections = CONNECTIONS_MAX;
  const { host, port } = options.listen;
  try {
    // Prefer IPv4, as Go does: on most machines localhost also resolves to ::1.
    const { address } = await lookup(host, { order: "ipv4first" });
    server.listen(port, address);
    await once(server, "listening");
  } catch (error) {
    const why = messageOf(error);
    throw new UsageError(`etcd gateway: cannot listen on ${host}:${port}: ${why}`);
  }
  const bound = server.address();
  const taken = bound !== null && typeof bound === "object" ? bound.port : port;
  return {
    address: `${host}:${taken}`,
    endpoints: endpoints.map((endpoint) => `${endpoint.host}:${endpoint.port}`),
    stop: () => {
      server.close();
      for (const socket of sockets) socket.destroy();
    },
  };
}

function join(client: Socket, endpoint: Socket): void {
  endpoint.on("error", () => client.destroy());
  client.once("close", () => endpoint.destroy());
  // Flush buffered data to the client before closing.
  endpoint.once("close", () => client.destroySoon());
  client.pipe(endpoint);
  endpoint.pipe(client);
  client.resume();
}

/** Round-robin over the endpoints, skipping those that recently failed. */
class Balancer {
  readonly #endpoints: readonly Endpoint[];
  readonly #retryDelayMs: number;
  readonly #downUntil = new Map<Endpoint, number>();
  #next = 0;

  constructor(endpoints: readonly Endpoint[], retryDelayMs: number) {
    this.#endpoints = endpoints;
    this.#retryDelayMs = retryDelayMs;
  }

  /** A connection to one of the endpoints; null when none can be reached. */
  async dial(): Promise<Socket | null> {
    const first = this.#next++;
    const inTurn = this.#endpoints.map((_, i) => {
      return this.#endpoints[(first + i) % this.#endpoints.length] as Endpoint;
    });
    const isUp = (endpoint: Endpoint): boolean =>
      (this.#downUntil.get(endpoint) ?? 0) <= performance.now();
    // Endpoints that recently failed are tried as a last resort.
    for (const endpoint of [...inTurn.filter(isUp), ...inTurn.filter((one) => !isUp(one))]) {
      const socket = await reach(endpoint);
      if (socket !== null) {
        this.#downUntil.delete(endpoint);
        return socket;
      }
      this.#downUntil.set(endpoint, performance.now() + this.#retryDelayMs);
    }
    return null;
  }
}

async function reach({ host, port }: Endpoint): Promise<Socket | null> {
  const socket = connect({ host, port, noDelay: true });
  try {
    await once(socket, "connect", { signal: AbortSignal.timeout(DIAL_MS) });
    return socket;
  } catch {
    socket.on("error", () => {});
    socket.destroy();
    return null;
  }
}
