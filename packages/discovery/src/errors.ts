/** The codes of a {@link DiscoveryError}. */
export type DiscoveryErrorCode =
  /** A service, domain, host, port, weight or TTL that cannot be published; nothing was written. */
  | "invalid-argument"
  /** The store timed out or returned an error; see `cause`. A retry may succeed. */
  | "store-unavailable"
  /** A registration's lease expired, or another client revoked it or deleted its key. */
  | "lease-lost"
  /** Another registration has the same service and ID. This one returns when the other ends. */
  | "replaced"
  /** A registration's health check failed. Its endpoint is withdrawn until the check passes. */
  | "unhealthy"
  /** A request was made to a service that has no endpoint. */
  | "no-endpoint"
  /** The port is in use. */
  | "address-in-use"
  /** Listening failed, for example on a nonexistent address or a privileged port. */
  | "listen-failed";

const BRAND = Symbol.for("@flotilla/discovery.DiscoveryError");

/**
 * The error class of `@flotilla/discovery`. Use `code` to distinguish cases.
 *
 * @example
 * ```ts
 * try { await startDnsServer(store, { port: 53 }); } catch (error) {
 *   if (DiscoveryError.is(error) && error.code === "address-in-use") chooseAnotherPort();
 * }
 * ```
 */
export class DiscoveryError extends Error {
  /** Identifies the error. `message` is for humans and may change. */
  readonly code: DiscoveryErrorCode;

  constructor(code: DiscoveryErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    Object.defineProperty(this, BRAND, { value: true });
    this.name = "DiscoveryError";
    this.code = code;
  }

  /** True for a DiscoveryError of any copy of this package. */
  static is(error: unknown): error is DiscoveryError {
    return typeof error === "object" && error !== null && BRAND in error;
  }
}
