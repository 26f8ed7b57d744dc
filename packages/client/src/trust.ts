import type {
  PostSignatures,
  PostSigningTarget,
  PostTrustedKey,
  SignedImage,
  SigningTarget,
  TrustChange,
  TrustedKeyQuery,
  TrustInfo,
  TrustSettings,
} from "./api/trust.js";
import { type CallOptions, call } from "./call.js";
import type { Connection } from "./connection.js";

/** Time limit for responses that wait for registries, in milliseconds. */
const timeoutMs = 120_000;

/** Calls for trusted keys and image signatures. */
export class TrustClient {
  readonly #connection: Connection;

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  /** Returns the trusted keys and the settings. */
  info(options?: CallOptions): Promise<TrustInfo> {
    return call(this.#connection, "GET /flotilla/v1/trust", options);
  }

  /** Trusts a key for a prefix. */
  addKey(body: PostTrustedKey, options?: CallOptions): Promise<TrustChange> {
    return call(this.#connection, "POST /flotilla/v1/trust/keys", { ...options, body, timeoutMs });
  }

  /** Removes the keys that match. Rejects with `not-found`. */
  removeKeys(query: TrustedKeyQuery, options?: CallOptions): Promise<TrustChange> {
    const input = { ...options, query: { ...query }, timeoutMs };
    return call(this.#connection, "DELETE /flotilla/v1/trust/keys", input);
  }

  /** Replaces the settings. */
  configure(body: TrustSettings, options?: CallOptions): Promise<TrustChange> {
    const input = { ...options, body, timeoutMs };
    return call(this.#connection, "PUT /flotilla/v1/trust/settings", input);
  }

  /** Returns the digest to sign for an image name. */
  signingTarget(body: PostSigningTarget, options?: CallOptions): Promise<SigningTarget> {
    const input = { ...options, body, timeoutMs };
    return call(this.#connection, "POST /flotilla/v1/signatures/target", input);
  }

  /** Stores signatures in the cluster and in the image's registry. */
  addSignatures(body: PostSignatures, options?: CallOptions): Promise<SignedImage> {
    return call(this.#connection, "POST /flotilla/v1/signatures", { ...options, body, timeoutMs });
  }
}
