import type { KeyObject } from "node:crypto";
import type { Algorithm } from "fast-jwt";

type Claims = Record<string, unknown>;

/** Signs and verifies tokens. Each implementation loads its library on first use. */
export interface JwtLibrary {
  sign(claims: Claims, method: string, key: KeyObject): Promise<string>;
  /** Resolves to null if the token is malformed, wrongly signed, expired or not yet valid. */
  verify(token: string, method: string, key: KeyObject): Promise<Claims | null>;
}

/** RFC 7518 §3.3, which jose enforces. */
const RSA_BITS_MIN = 2048;

/**
 * Chooses jose unless it refuses the key. Short RSA keys and Ed448 keys worked in the first
 * release, so they go to fast-jwt. That library cannot replace jose: it refuses an HMAC secret that
 * looks like a PEM key, whereas etcd takes any file as the secret.
 */
export function libraryFor(key: KeyObject): JwtLibrary {
  const bits = key.asymmetricKeyDetails?.modulusLength ?? RSA_BITS_MIN;
  return bits < RSA_BITS_MIN || key.asymmetricKeyType === "ed448" ? fastJwt : jose;
}

const jose: JwtLibrary = {
  async sign(claims, alg, key) {
    const { SignJWT } = await import("jose/jwt/sign");
    return await new SignJWT(claims).setProtectedHeader({ alg, typ: "JWT" }).sign(key);
  },
  async verify(token, method, key) {
    const { jwtVerify } = await import("jose/jwt/verify");
    const result = await jwtVerify(token, key, { algorithms: [method] }).catch(() => null);
    return result?.payload ?? null;
  },
};

const fastJwt: JwtLibrary = {
  async sign(claims, method, key) {
    const { createSigner } = await import("fast-jwt");
    const pem = key.export({ type: "pkcs8", format: "pem" });
    return createSigner({ key: pem, algorithm: method as Algorithm, noTimestamp: true })(claims);
  },
  async verify(token, method, key) {
    const { createVerifier } = await import("fast-jwt");
    const pem = key.export({ type: "spki", format: "pem" });
    try {
      return createVerifier({ key: pem, algorithms: [method as Algorithm] })(token);
    } catch {
      return null;
    }
  },
};
