import { Buffer } from "node:buffer";
import { createPrivateKey, createPublicKey, createSecretKey, type KeyObject } from "node:crypto";
import { KvError } from "@flotilla/kv-client";
import type { TokenOwner, TokenProvider } from "./token-provider.js";

/** RFC 7518 §3.1 and RFC 8037: the methods that etcd takes. */
const METHOD = /^(?:(RS|PS|ES|HS)(256|384|512)|EdDSA)$/;
/** RFC 7518 §3.3, which jose enforces. */
const RSA_BITS_MIN = 2048;
/** Verified tokens that are remembered; the oldest is verified again on its next use. */
const VERIFIED_MAX = 10_000;

interface VerifiedToken {
  readonly owner: TokenOwner;
  /** Milliseconds since 1970. */
  readonly expiresAt: number;
}

/**
 * etcd's `--auth-token=jwt,…`. Keys are PEM, except for an HMAC secret, which is any bytes.
 * An RSA key needs at least 2,048 bits, and `EdDSA` needs an Ed25519 key.
 */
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
    checkKey(this.#verifier);
    if (this.#signer !== null) checkKey(this.#signer);
  }

  /** The log entry needs no token, because applying it signs nothing. */
  prefix(): string {
    return "";
  }

  /** Rejects with KvError `auth-failed` on a member that can only verify. */
  async issue(user: string, _token: string, revision: number): Promise<string> {
    if (this.#signer === null) throw new KvError("auth-failed");
    const exp = Math.floor(Date.now() / 1000) + this.#ttlSeconds;
    const { SignJWT } = await import("jose/jwt/sign");
    return await new SignJWT({ exp, revision, username: user })
      .setProtectedHeader({ alg: this.#method, typ: "JWT" })
      .sign(this.#signer);
  }

  verify(token: string): Promise<void> | undefined {
    if (this.#verified.has(token)) return undefined;
    return this.#verifying.getOrInsertComputed(token, () =>
      this.#check(token).finally(() => this.#verifying.delete(token)),
    );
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
    const { jwtVerify } = await import("jose/jwt/verify");
    const algorithms = [this.#method];
    // It rejects a token that is malformed, wrongly signed, expired or not yet valid.
    const verified = await jwtVerify(token, this.#verifier, { algorithms }).catch(() => null);
    if (verified === null) return;
    // Another issuer may omit the expiry (RFC 7519 §4.1).
    const { username, revision, exp = Number.POSITIVE_INFINITY } = verified.payload;
    if (typeof username !== "string" || typeof revision !== "number") return;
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

/** Refuses a key with which every login would fail. */
function checkKey({ asymmetricKeyType, asymmetricKeyDetails }: KeyObject): void {
  const bits = asymmetricKeyDetails?.modulusLength ?? RSA_BITS_MIN;
  if (bits < RSA_BITS_MIN) {
    throw invalidKeys(
      `the RSA key has ${bits} bits; replace it with one of at least ${RSA_BITS_MIN} bits`,
    );
  }
  if (asymmetricKeyType === "ed448") {
    throw invalidKeys("Ed448 keys are not supported; replace the key with an Ed25519 key");
  }
}

function invalidKeys(why: string, cause?: unknown): KvError {
  return new KvError("invalid-options", `invalid JWT options: ${why}`, { cause });
}
