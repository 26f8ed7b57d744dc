import { lookup } from "node:dns/promises";
import { once } from "node:events";
import { connect, createServer, type Socket } from "node:net";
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

/** Connections passed on at a time; more wait in the system's queue. */
const CONNECTIONS_MAX = 10_000;
/** How long an endpoint may take to accept a connection, in milliseconds. */
const DIAL_MS = 5_000;
const RETRY_DELAY_MS = 60_000;

export interface GatewayOptions {
  readonly listen: { readonly host: string; readonly port: number };
  readonly endpoints: readonly Endpoint[];
  /** Where the endpoints are found, in place of those. */
  readonly srv?: ClientSrv;
  /** How long an endpoint that could not be reached is passed over. */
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
  /** `host:port` of those that connections are passed on to. */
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

/** What follows `gateway`. Throws {@link UsageError}. */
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

/** The help on its flags, for who called `etcd` so. */
export function gatewayHelp(command: string): string {
  return startHelp(`${command} gateway`, GATEWAY_FLAGS);
}

function endpointOf(text: string): Endpoint {
  const match = /^(?:https?:\/\/)?(\[[^\]]+\]|[^:/]+):(\d+)\/?$/.exec(text.trim());
  if (match === null) throw new UsageError(`etcd gateway: "${text}" is not of the form host:port`);
  return { host: (match[1] as string).replace(/^\[|\]$/g, ""), port: Number(match[2]) };
}

/**
 * Passes TCP connections on to the endpoints in turn, whatever is spoken in them, so that clients need
 * one address only. One that cannot be reached is passed over for a while.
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
    // Its end is noticed by the pipe; before that it is nobody's event.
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
    // As in Go: most machines' localhost is ::1, too.
    const { address } = await lookup(host, { order: "ipv4first" });
    server.listen(port, address);
    await once(server, "listening");
  } catch (error) {
    const why = error instanceof Error ? error.message : String(error);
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
  // What the client has not read yet is still its own.
  endpoint.once("close", () => client.destroySoon());
  client.pipe(endpoint);
  endpoint.pipe(client);
  client.resume();
}

/** Round robin over the endpoints that are not passed over. */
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
    // Those that are passed over come last: better than none.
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
