import type { ConnectionTls } from "@flotilla/kv-client";
import type { ClientKeepAlive } from "../member/types.js";
import type { ClientTls } from "../tls/types.js";

/** Options of {@link startProxy}. */
export interface ProxyOptions {
  /** Client URLs of the cluster's members. */
  readonly endpoints: readonly string[];
  /**
   * Interval in milliseconds at which `endpoints` is refreshed from the member list. Off by
   * default.
   */
  readonly syncMembersMs?: number;
  /**
   * TLS for `https` endpoints. The client certificate must not have a common name, because with
   * `--client-cert-auth` every client of the proxy would become that user.
   */
  readonly tls?: ConnectionTls;
  /** `http(s)://host:port` or `unix(s)://path`; a free port of loopback by default. */
  readonly listenUrl?: string;
  /** URLs that serve only `/health` and `/metrics`, without requiring a client certificate. */
  readonly metricsUrls?: readonly string[];
  /** For `https` and `unixs` URLs to listen on. */
  readonly listenTls?: ClientTls;
  /** Validity of "auto" certificates in years; 1 by default. */
  readonly selfSignedYears?: number;
  /** A prefix added to all keys and hidden from clients. */
  readonly namespace?: string;
  /**
   * Reported to clients as the only member, so that clients that sync endpoints keep using the
   * proxy.
   */
  readonly advertiseClientUrl?: string;
  /**
   * Registers the proxy under a lease, and reports all registered proxies to clients as members.
   */
  readonly resolver?: { readonly prefix: string; readonly ttlSeconds: number };
  /**
   * Called after each attempt to register, with its error if it has failed. The proxy keeps trying.
   * It registers without credentials, so a cluster with authentication refuses it.
   */
  readonly onTaskOutcome?: ((description: string, error: unknown) => void) | undefined;
  /** Maximum number of concurrent calls and streams per connection. Unlimited by default. */
  readonly maxConcurrentStreams?: number;
  /** Detects dead clients and disconnects those that ping too often. */
  readonly clientKeepAlive?: ClientKeepAlive;
  /** Maximum request size; 1.5 MiB by default. */
  readonly maxRequestBytes?: number;
}

/** A running proxy. */
export interface StoreProxy extends AsyncDisposable {
  /** The bound URL. */
  readonly url: string;
  /** The bound metrics URLs. */
  readonly metricsUrls: readonly string[];
  stop(): Promise<void>;
}
