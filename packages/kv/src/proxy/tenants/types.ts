import type { ConnectionTls } from "@flotilla/kv-client";

/** Options of {@link startTenantProxy}. */
export interface TenantProxyOptions {
  /** Client URLs of the cluster's members. */
  readonly endpoints: readonly string[];
  /** The proxy's own identity in the store. It needs access to every tenant's prefix. */
  readonly tls?: ConnectionTls | undefined;
  /** `http://host:port`; a free port of loopback by default. It is also advertised to clients. */
  readonly listenUrl?: string;
  /** A tenant's keys are stored below `PREFIX/TENANT/keys/`. The prefix ends with a slash. */
  readonly prefix: string;
  /** Passwords are derived from it with {@link tenantPassword}. */
  readonly secret: string;
}

/** A running tenant proxy. */
export interface TenantProxy extends AsyncDisposable {
  /** The bound URL. */
  readonly url: string;
  /** Replaces the members' URLs. */
  setEndpoints(endpoints: readonly string[]): void;
  stop(): Promise<void>;
}
