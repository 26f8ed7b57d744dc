import { grpcServerName } from "@flotilla/internal/server-name";
import {
  type ChannelOptions,
  Client,
  credentials,
  type ServiceDefinition,
  type UntypedServiceImplementation,
} from "@grpc/grpc-js";

/** The gRPC method paths. The message version is negotiated in the handshake. */
export const METHODS = {
  control: "/flotilla.raft.Raft/Control",
  append: "/flotilla.raft.Raft/Append",
  snapshot: "/flotilla.raft.Raft/Snapshot",
} as const;

/** The identity serializer: gRPC carries opaque bytes. */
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

/** Control carries votes, heartbeats and reads; Append the log; Snapshot one file per call. */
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

/** Returns the host name verification options, for both Node's TLS and gRPC. */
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

/** Returns a client of the peer at `address`. It uses plaintext without `tls`. */
export function peerClient(
  address: string,
  tls: TlsOptions | undefined,
  options: ChannelOptions,
): Client {
  if (!tls) return new Client(address, credentials.createInsecure(), options);

  const name = grpcServerName(address);
  const [ca, key, cert] = [tls.ca, tls.key, tls.cert].map((pem) => Buffer.from(pem));
  const secure = credentials.createSsl(ca, key, cert, { ...name.verify, ...hostCheck(tls) });
  return new Client(address, secure, { ...options, ...name.channel });
}

/**
 * Returns the gRPC channel options. Each client has its own connection, so appends and snapshots
 * never delay heartbeats. Short backoffs find a restarted peer quickly. Keepalive pings detect a
 * stalled process or a lost machine.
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
    // Ignore proxy environment variables: a web proxy cannot reach the members.
    "grpc.enable_http_proxy": 0,
    "grpc.service_config_disable_resolution": 1,
  };
}

/** Reduces `http://host:port/` to gRPC's `host:port`. `unix:path` is a Unix socket. */
export function dialAddress(address: string): string {
  return address.replace(/^https?:\/\//, "").replace(/\/+$/, "");
}
