import {
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  type KeyObject,
  webcrypto,
  X509Certificate,
} from "node:crypto";
import type { MachineRole, Role } from "@flotilla/client";
import { NodeError } from "../errors.js";
import { BACKDATE_MS } from "./renewal-time.js";

const ALGORITHM = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" } as const;
const AUTHORITY_LIFETIME_MS = 30 * 365 * 86_400_000;

/**
 * The extension that names a certificate's project. It is critical, so TLS rejects the certificate
 * wherever projects are unknown: in the store and etcd (RFC 5280, section 4.2). The
 * arc is open to identifiers that are derived from a UUID; Go cannot parse those of the arc 2.25.
 */
const PROJECT_EXTENSION =
  "1.2.840.113556.1.8000.2554.13830.11961.17314.18626.44411.5126498.6408805";

/** The default lifetime of a certificate for a person or program, in milliseconds. */
export const CLIENT_LIFETIME_MS: number = 365 * 86_400_000;

/** A certificate authority: its certificate and private key, both PEM. */
export interface Authority {
  readonly certificate: string;
  readonly key: string;
}

/** The contents of a certificate. */
export interface CertificateRequest {
  /** The common name: a machine ID, or the name of a person or program. */
  readonly name: string;
  /** The organizational unit. */
  readonly role: MachineRole | Role | "ingress";
  /** Limits a client to this project. Its record must name the project too. */
  readonly project?: string;
  readonly publicKey: KeyObject;
  /** IP addresses and host names that it may serve. Without any, it is for clients only. */
  readonly hosts: readonly string[];
  /** Milliseconds since the epoch. */
  readonly now: number;
  readonly lifetimeMs: number;
}

/** Generates a P-256 private key (PKCS #8, PEM). */
export function generateKey(): string {
  const { privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  return privateKey.export({ type: "pkcs8", format: "pem" }).toString();
}

/** Parses a public key from a request. Throws `bad-request` unless it is a P-256 key. */
export function parsePublicKey(pem: string): KeyObject {
  try {
    const key = createPublicKey(pem);
    if (key.asymmetricKeyDetails?.namedCurve === "prime256v1") return key;
  } catch {
    // Reported below.
  }
  throw new NodeError("bad-request", "publicKey: must be a P-256 public key in PEM format");
}

/** Creates the CA of a new cluster, or a later one, whose name then has its generation. */
export async function createAuthority(
  clusterId: string,
  now: number,
  generation = 1,
): Promise<Authority> {
  const x509 = await loadX509();
  const key = generateKey();
  const publicKey = await webPublicKey(createPublicKey(key));
  const { keyCertSign, cRLSign } = x509.KeyUsageFlags;
  const certificate = await x509.X509CertificateGenerator.createSelfSigned({
    name: [
      { O: ["Flotilla"] },
      ...(generation > 1 ? [{ OU: [`CA ${generation}`] }] : []),
      { CN: [clusterId] },
    ],
    notBefore: new Date(now - BACKDATE_MS),
    notAfter: new Date(now + AUTHORITY_LIFETIME_MS),
    signingAlgorithm: ALGORITHM,
    keys: { publicKey, privateKey: await webPrivateKey(key) },
    extensions: [
      new x509.BasicConstraintsExtension(true, 0, true),
      new x509.KeyUsagesExtension(keyCertSign | cRLSign, true),
      await x509.SubjectKeyIdentifierExtension.create(publicKey),
    ],
  });
  return { certificate: `${certificate.toString("pem")}\n`, key };
}

/** Issues a certificate (PEM). */
export async function issueCertificate(
  authority: Authority,
  { name, role, project, publicKey, hosts, now, lifetimeMs }: CertificateRequest,
): Promise<string> {
  const x509 = await loadX509();
  const issuer = new x509.X509Certificate(authority.certificate);
  const { serverAuth, clientAuth } = x509.ExtendedKeyUsage;
  const names = [...new Set(hosts)].map((value) => ({
    type: /^[\d.]+$|:/.test(value) ? ("ip" as const) : ("dns" as const),
    value,
  }));
  const certificate = await x509.X509CertificateGenerator.create({
    // Explicit string types: the library reads a plain value that starts with "#" as DER.
    subject: new x509.Name([{ OU: [{ utf8String: role }] }, { CN: [{ utf8String: name }] }]),
    issuer: issuer.subjectName,
    notBefore: new Date(now - BACKDATE_MS),
    notAfter: new Date(now + lifetimeMs),
    signingAlgorithm: ALGORITHM,
    publicKey: await webPublicKey(publicKey),
    signingKey: await webPrivateKey(authority.key),
    extensions: [
      new x509.BasicConstraintsExtension(false, undefined, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
      new x509.ExtendedKeyUsageExtension(
        names.length > 0 ? [serverAuth, clientAuth] : [clientAuth],
      ),
      await x509.AuthorityKeyIdentifierExtension.create(issuer.publicKey),
      ...(names.length > 0 ? [new x509.SubjectAlternativeNameExtension(names)] : []),
      ...(project === undefined
        ? []
        : [new x509.Extension(PROJECT_EXTENSION, true, derText(project))]),
    ],
  });
  return `${certificate.toString("pem")}\n`;
}

/** Encodes an ASCII text of at most 127 characters as a UTF8String. */
function derText(text: string): Uint8Array<ArrayBuffer> {
  return new Uint8Array([0x0c, text.length, ...Buffer.from(text)]);
}

/** Whether a private key belongs to a certificate. */
export function isKeyOf(certificate: string, key: string): boolean {
  try {
    return new X509Certificate(certificate).checkPrivateKey(createPrivateKey(key));
  } catch {
    return false;
  }
}

/** The library is large, and a daemon signs only every few weeks. */
export async function loadX509(): Promise<typeof import("@peculiar/x509")> {
  await import("reflect-metadata");
  return await import("@peculiar/x509");
}

function webPublicKey(key: KeyObject): Promise<webcrypto.CryptoKey> {
  const der = key.export({ type: "spki", format: "der" });
  return webcrypto.subtle.importKey("spki", der, ALGORITHM, true, ["verify"]);
}

function webPrivateKey(pem: string): Promise<webcrypto.CryptoKey> {
  const der = createPrivateKey(pem).export({ type: "pkcs8", format: "der" });
  return webcrypto.subtle.importKey("pkcs8", der, ALGORITHM, false, ["sign"]);
}
