import { warnOfUnknownOptions } from "@flotilla/internal/options";
import { type Message, type NodeId, RaftError } from "../../index.js";
import { GRPC_TRANSPORT_OPTIONS } from "../../known-options.js";
import type { RaftMetrics } from "../metrics/types.js";
import type { Member, Transport, TransportHandlers } from "../types.js";
import type { ConnectionSource, ListenAddress } from "./connection-source.js";
import { GroupPort } from "./group-port.js";
import { GrpcHub } from "./grpc-hub.js";
import type { TlsOptions, TlsSource } from "./grpc-service.js";

/** Options of {@link GrpcTransport}. */
export interface GrpcTransportOptions {
  readonly clusterId: string;
  readonly id: NodeId;
  /** Addresses to listen on, or a source of already accepted and secured connections. */
  readonly listen: readonly ListenAddress[] | ConnectionSource;
  /** The group that the transport itself carries, without `group()`; 0 by default. */
  readonly group?: number;
  /** Enables mutual TLS. A function is called for each new connection. */
  readonly tls?: TlsOptions | TlsSource;
  /** Idle time before a ping, and the ping's timeout, in milliseconds; 2,000 by default. */
  readonly keepaliveMs?: number;
  /** Maximum encoded message size; 64 MiB by default. */
  readonly maxMessageBytes?: number;
  /**
   * Called each time a connection is rejected, in either direction, for a wrong cluster, member or
   * version.
   */
  readonly onRefused?: (error: RaftError) => void;
  /** Receives metrics about messages, bytes and snapshots. */
  readonly metrics?: RaftMetrics;
}

/**
 * Carries CBOR messages over gRPC. Each peer has separate connections for control messages, appends
 * and snapshots, so that none blocks another. A handshake checks the cluster, member and version.
 * If both sides support it, control messages and appends then use a cheaper plain socket with the
 * same address and TLS, and gRPC only monitors the peer. Messages to an unreachable peer are
 * dropped and reported, and connections are retried within 0.5 s.
 *
 * Several groups can share one transport through `group(n)`. The process has the same member ID in
 * all of them.
 *
 * Each peer's queues take 4,096 control messages (4 MiB) and 4,096 appends (64 MiB). Concurrent
 * snapshot transfers are limited to one per group, two per peer and four incoming.
 *
 * @example
 * ```ts
 * const transport = new GrpcTransport({
 *   clusterId: "demo", id: 1, listen: [{ host: "127.0.0.1", port: 0 }],
 * });
 * await transport.bind(); // optional: to know the port before the group opens
 * const [{ port }] = transport.addresses;
 * const seven = await RaftGroup.open({ …, transport: transport.group(7) });
 * ```
 */
export class GrpcTransport implements Transport {
  readonly #hub: GrpcHub;
  readonly #own: GroupPort;

  constructor(options: GrpcTransportOptions) {
    warnOfUnknownOptions("new GrpcTransport", options, GRPC_TRANSPORT_OPTIONS);
    const { clusterId, id, listen, tls, metrics } = options;
    this.#hub = new GrpcHub({
      clusterId,
      id,
      ...("open" in listen ? { listen: [], source: listen } : { listen, source: undefined }),
      tls: tls === undefined || typeof tls === "function" ? tls : () => tls,
      metrics,
      keepaliveMs: options.keepaliveMs ?? 2_000,
      maxMessageBytes: options.maxMessageBytes ?? 64 * 1024 * 1024,
      onRefused: (error) => options.onRefused?.(error),
    });
    this.#own = new GroupPort(this.#hub, groupId(options.group ?? 0));
  }

  /** The bound addresses. Empty before `bind`. */
  get addresses(): readonly ListenAddress[] {
    return this.#hub.addresses;
  }

  /** The connected peers, across all groups. */
  get connected(): readonly NodeId[] {
    return this.#hub.connected;
  }

  /**
   * Returns the transport for one group, to pass to `RaftGroup.open`. It closes with that group,
   * while this transport stays open until it is disposed of. Messages for a group that is not open
   * are dropped, and the sender is notified.
   *
   * @throws RaftError `invalid-config` unless `id` is a non-negative safe integer. `start` throws
   * it if the group is already open.
   */
  group(id: number): Transport {
    return new GroupPort(this.#hub, groupId(id));
  }

  /**
   * Binds the listen addresses, which `start` also does.
   *
   * @throws RaftError `invalid-config` if an address is in use
   */
  bind(): Promise<void> {
    return this.#hub.bind();
  }

  async start(handlers: TransportHandlers): Promise<void> {
    await this.#own.start(handlers);
  }

  setPeers(peers: readonly Pick<Member, "id" | "address">[]): void {
    this.#own.setPeers(peers);
  }

  send(messages: readonly Message[]): void {
    this.#own.send(messages);
  }

  /** Closes the connections of all groups. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.#hub.close();
  }
}

function groupId(id: number): number {
  if (Number.isSafeInteger(id) && id >= 0) return id;
  throw new RaftError(
    "invalid-config",
    `a group ID must be a non-negative safe integer, not ${id}`,
  );
}
