import { Buffer } from "node:buffer";
import { createPrivateKey, createPublicKey, createSecretKey, type KeyObject } from "node:crypto";
import { KvError } from "@flotilla/kv-client";
import { type JwtLibrary, libraryFor } from "./jwt-libraries.js";
import type { TokenOwner, TokenProvider } from "./token-provider.js";

/** RFC 7518 §3.1 and RFC 8037: the methods that etcd takes. */
const METHOD = /^(?:(RS|PS|ES|HS)(256|384|512)|EdDSA)$/;
/** Verified tokens that are remembered; the oldest is verified again on its next use. */
const VERIFIED_MAX = 10_000;

interface VerifiedToken {
  readonly owner: TokenOwner;
  /** Milliseconds since 1970. */
  readonly expiresAt: number;
}

/** etcd's `--auth-token=jwt,…`. Keys are PEM, except for an HMAC secret, which is any bytes. */
export interface JwtOptions {
  readonly signMethod: string;
  /** Without a private key, this member can verify tokens but not issue them. */
  readonly privateKey?: Uint8Array;
  /** Derived from the private key by default. */
  readonly publicKey?: Uint8Array;
  /** Token lifetime in seconds; 300 by default. */
  readonly ttlSeconds?: number;
}

/** Stateless signed tokens. Any member with the public key can verify them. */
export class JwtTokens implements TokenProvider {
  readonly #method: string;
  readonly #signer: KeyObject | null;
  readonly #verifier: KeyObject;
  readonly #library: JwtLibrary;
  readonly #ttlSeconds: number;
  readonly #verified = new Map<string, VerifiedToken>();
  /** Concurrent calls with one token share a verification, which also keeps them in order. */
  readonly #verifying = new Map<string, Promise<void>>();

  /** Throws KvError `invalid-options`. */
  constructor(options: JwtOptions) {
    this.#method = options.signMethod;
    this.#ttlSeconds = options.ttlSeconds ?? 300;
    if (!METHOD.test(options.signMethod)) {
      throw invalidKeys(`the sign method "${options.signMethod}" is unknown`);
    }
    try {
      [this.#signer, this.#verifier] = readKeys(options);
    } catch (error) {
      throw KvError.is(error) ? error : invalidKeys("the keys cannot be read", error);
    }
    this.#library = libraryFor(this.#verifier);
  }

  /** The log entry needs no token, because applying it signs nothing. */
  prefix(): string {
    return "";
  }

  /** Rejects with KvError `auth-failed` on a member that can only verify. */
  async issue(user: string, _token: string, revision: number): Promise<string> {
    if (this.#signer === null) throw new KvError("auth-failed");
    const exp = Math.floor(Date.now() / 1000) + this.#ttlSeconds;
    return await this.#library.sign({ exp, revision, username: user }, this.#method, this.#signer);
  }

  verify(token: string): Promise<void> | undefined {
    if (this.#verified.has(token)) return undefined;
    const pending =
      this.#verifying.get(token) ?? this.#check(token).finally(() => this.#verifying.delete(token));
    this.#verifying.set(token, pending);
    return pending;
  }

  owner(token: string): TokenOwner | null {
    const known = this.#verified.get(token);
    return known !== undefined && known.expiresAt > Date.now() ? known.owner : null;
  }

  indexOf(): number {
    return 0;
  }

  changed(): void {
    // Nothing to invalidate: a change makes the revision in every token outdated.
  }

  async #check(token: string): Promise<void> {
    const claims = await this.#library.verify(token, this.#method, this.#verifier);
    if (claims === null) return;
    // Another issuer may omit the expiry (RFC 7519 §4.1).
    const { username, revision, exp = Number.POSITIVE_INFINITY } = claims;
    if (typeof username !== "string" || typeof revision !== "number") return;
    if (typeof exp !== "number") return;
    this.#verified.set(token, { owner: { user: username, revision }, expiresAt: exp * 1000 });
    const [oldest = ""] = this.#verified.keys();
    if (this.#verified.size > VERIFIED_MAX) this.#verified.delete(oldest);
  }
}

function readKeys(options: JwtOptions): [KeyObject | null, KeyObject] {
  const { privateKey, publicKey, signMethod } = options;
  if (signMethod.startsWith("HS")) {
    if (privateKey === undefined) throw invalidKeys("HMAC requires a private key");
    const secret = createSecretKey(privateKey);
    return [secret, secret];
  }
  const signer = privateKey === undefined ? null : createPrivateKey(Buffer.from(privateKey));
  if (publicKey !== undefined) return [signer, createPublicKey(Buffer.from(publicKey))];
  if (signer === null) throw invalidKeys("neither a private nor a public key is given");
  return [signer, createPublicKey(signer)];
}

function invalidKeys(why: string, cause?: unknown): KvError {
  return new KvError("invalid-options", `invalid JWT options: ${why}`, { cause });
}
