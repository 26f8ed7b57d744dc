import type { Buffer } from "node:buffer";
import {
  createECDH,
  createHash,
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  type KeyObject,
  webcrypto,
} from "node:crypto";
import { isIP } from "node:net";
import { loadX509 } from "./x509.js";

const ALGORITHM = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" } as const;
const YEAR_MS = 365 * 86_400_000;
/** The CA outlives any member. The certificates that it signs have their own validity. */
const AUTHORITY_YEARS = 100;
/** Certificates are backdated by a day, to tolerate clock skew. */
const BACKDATE_MS = 86_400_000;

/** A certificate with its private key, both as PEM. */
export interface CertificatePair {
  readonly cert: string;
  readonly key: string;
}

/** A certificate authority with its signing key. */
export interface Authority {
  readonly cert: string;
  readonly name: string;
  readonly key: KeyObject;
}

/** A self-signed P-256 certificate for these hosts (RFC 5280). */
export async function selfSigned(
  hosts: readonly string[],
  validYears = 1,
): Promise<CertificatePair> {
  const { privateKey, publicKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  const name = "flotilla";
  const cert = await certificate(
    { subject: name, issuer: name, publicKey, hosts, validYears },
    privateKey,
  );
  return { cert, key: pemOf(privateKey) };
}

/** A P-256 certificate for these hosts, signed by `authority`. Valid from a day before `now`. */
export async function signedBy(
  authority: Authority,
  hosts: readonly string[],
  subject = "flotilla member",
  now: number = Date.now(),
  validYears = 1,
): Promise<CertificatePair> {
  const { privateKey, publicKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  const body = { subject, issuer: authority.name, publicKey, hosts, validYears };
  return { cert: await certificate(body, authority.key, now), key: pemOf(privateKey) };
}

/**
 * Derives a CA deterministically from a shared secret. Anyone who knows `token` has the same key,
 * so this excludes only those who do not know it.
 */
export async function authorityOf(token: string): Promise<Authority> {
  const ecdh = createECDH("prime256v1");
  // A hash is an invalid key for the curve with probability 2⁻³². Then try the next round.
  for (let round = 0; ; round++) {
    const secret = createHash("sha256")
      .update(`flotilla peer authority ${round} ${token}`)
      .digest();
    try {
      ecdh.setPrivateKey(secret);
    } catch {
      continue;
    }
    const key = privateKeyOf(secret, ecdh.getPublicKey());
    const name = `flotilla ${createHash("sha256").update(ecdh.getPublicKey()).digest("hex").slice(0, 16)}`;
    const publicKey = createPublicKey(key);
    const validYears = AUTHORITY_YEARS;
    const cert = await certificate(
      { subject: name, issuer: name, publicKey, hosts: null, validYears },
      key,
    );
    return { cert, name, key };
  }
}

function privateKeyOf(secret: Buffer, point: Buffer): KeyObject {
  const [x, y] = [point.subarray(1, 33), point.subarray(33)];
  const base64 = (bytes: Buffer): string => bytes.toString("base64url");
  const key = { kty: "EC", crv: "P-256", d: base64(secret), x: base64(x), y: base64(y) };
  return createPrivateKey({ key, format: "jwk" });
}

interface Body {
  readonly subject: string;
  readonly issuer: string;
  readonly publicKey: KeyObject;
  /** Null for a CA certificate. */
  readonly hosts: readonly string[] | null;
  /** etcd's `--self-signed-cert-validity`; 1 by default. */
  readonly validYears?: number;
}

async function certificate(
  body: Body,
  signer: KeyObject,
  now: number = Date.now(),
): Promise<string> {
  const x509 = await loadX509();
  const nameOf = (commonName: string) => new x509.Name([{ CN: [{ utf8String: commonName }] }]);
  const names = body.hosts?.map((value) => ({ type: isIP(value) ? "ip" : "dns", value }) as const);
  const signingKey = signer.export({ type: "pkcs8", format: "der" });
  const made = await x509.X509CertificateGenerator.create({
    subject: nameOf(body.subject),
    issuer: nameOf(body.issuer),
    notBefore: new Date(now - BACKDATE_MS),
    notAfter: new Date(now + (body.validYears ?? 1) * YEAR_MS),
    signingAlgorithm: ALGORITHM,
    publicKey: body.publicKey.export({ type: "spki", format: "der" }),
    signingKey: await webcrypto.subtle.importKey("pkcs8", signingKey, ALGORITHM, false, ["sign"]),
    extensions: [
      names === undefined
        ? new x509.BasicConstraintsExtension(true, undefined, true)
        : new x509.SubjectAlternativeNameExtension(names),
    ],
  });
  return `${made.toString("pem")}\n`;
}

function pemOf(key: KeyObject): string {
  return key.export({ type: "pkcs8", format: "pem" }).toString();
}
