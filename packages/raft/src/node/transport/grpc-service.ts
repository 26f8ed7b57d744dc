import {
  type ChannelCredentials,
  type ChannelOptions,
  credentials,
  type ServiceDefinition,
  type UntypedServiceImplementation,
} from "@grpc/grpc-js";

/** Where the streams are found; the version of the messages is agreed on in the handshake. */
export const METHODS = {
  control: "/flotilla.raft.Raft/Control",
  append: "/flotilla.raft.Raft/Append",
  snapshot: "/flotilla.raft.Raft/Snapshot",
} as const;

/** Messages are bytes to gRPC. */
export const asIs = (bytes: Buffer): Buffer => bytes;

function method(path: string): ServiceDefinition[string] {
  return {
    path,
    requestStream: true,
    responseStream: true,
    requestSerialize: asIs,
    requestDeserialize: asIs,
    responseSerialize: asIs,
    responseDeserialize: asIs,
  };
}

/** Control: votes, heartbeats, ReadIndex. Append: the log. Snapshot: one file a call. */
export const RAFT_SERVICE: ServiceDefinition<UntypedServiceImplementation> = {
  control: method(METHODS.control),
  append: method(METHODS.append),
  snapshot: method(METHODS.snapshot),
};

/** PEM certificates and key for mutual TLS. */
export interface TlsOptions {
  readonly ca: Uint8Array | string;
  readonly cert: Uint8Array | string;
  readonly key: Uint8Array | string;
  /** Accepts any certificate signed by the CA, without checking its host name. */
  readonly anyHost?: boolean;
}

/** For Node's TLS and gRPC's. */
export function hostCheck({ anyHost = false }: TlsOptions): {
  checkServerIdentity?: () => undefined;
} {
  return anyHost ? { checkServerIdentity: () => undefined } : {};
}

/**
 * Called for each new connection, so that renewed certificates apply without a restart. Return the
 * same object while nothing has changed. For outgoing connections it receives the address and the
 * number of failed attempts, and may return undefined for a plaintext peer during a migration to
 * TLS.
 */
export type TlsSource = (address?: string, failures?: number) => TlsOptions | undefined;

export function channelCredentials(tls: TlsOptions | undefined): ChannelCredentials {
  if (!tls) return credentials.createInsecure();
  const [ca, key, cert] = [tls.ca, tls.key, tls.cert].map((pem) => Buffer.from(pem));
  return credentials.createSsl(ca, key, cert, hostCheck(tls));
}

/**
 * Every client has a connection of its own, so that appends and snapshots hold up no heartbeat;
 * reconnects quickly, so that a restarted peer is found at once; and pings, so that a peer whose
 * process stands still, or whose machine is gone, is noticed.
 */
export function channelOptions(keepaliveMs: number, maxMessageBytes: number): ChannelOptions {
  return {
    "grpc.use_local_subchannel_pool": 1,
    "grpc.initial_reconnect_backoff_ms": 50,
    "grpc.min_reconnect_backoff_ms": 50,
    "grpc.max_reconnect_backoff_ms": 300,
    "grpc.keepalive_time_ms": keepaliveMs,
    "grpc.keepalive_timeout_ms": keepaliveMs,
    "grpc.keepalive_permit_without_calls": 1,
    "grpc.max_receive_message_length": maxMessageBytes,
    "grpc.max_send_message_length": maxMessageBytes,
    "grpc.enable_retries": 0,
    // What the environment names for the web knows no members.
    "grpc.enable_http_proxy": 0,
    "grpc.service_config_disable_resolution": 1,
  };
}

/** What gRPC dials: `http://host:port/` and `host:port` mean the same; `unix:path` is a socket file. */
export function dialAddress(address: string): string {
  return address.replace(/^https?:\/\//, "").replace(/\/+$/, "");
}
