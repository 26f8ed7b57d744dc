import {
  createHash,
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  type KeyObject,
} from "node:crypto";
import { ImageError } from "../errors.js";
import { decryptKey, encryptKey } from "./key-encryption.js";

/** The two files of `cosign generate-key-pair`, as PEM. */
export interface KeyPair {
  readonly privateKey: string;
  readonly publicKey: string;
}

const ENCRYPTED = /-----BEGIN ENCRYPTED (?:SIGSTORE|COSIGN) PRIVATE KEY-----([^-]*)-----END /;
const RSA_BITS = { min: 2048, max: 8192 };

/** Returns the SHA-256 of a public key's DER form, in hexadecimal. */
export function fingerprintOf(publicKey: KeyObject): string {
  return createHash("sha256")
    .update(publicKey.export({ type: "spki", format: "der" }))
    .digest("hex");
}

/** Reads one ECDSA P-256 or RSA public key from PEM. Throws `invalid-argument` or `unsupported`. */
export function readPublicKey(pem: string): KeyObject {
  const hint = "give the public key, such as cosign.pub";
  const labels = [...pem.matchAll(/-----BEGIN ([A-Z0-9 ]{1,40})-----/g)].map(([, label]) => label!);
  const invalid = (message: string) => new ImageError("invalid-argument", message, { hint });
  if (labels.some((label) => label.includes("PRIVATE"))) throw invalid("this is a private key");
  if (labels.length > 1)
    throw invalid(`expected one public key, found ${labels.length} PEM blocks`);
  if (!labels[0]?.endsWith("PUBLIC KEY")) throw invalid("this is not a public key in PEM format");
  let key: KeyObject;
  try {
    key = createPublicKey(pem.slice(pem.indexOf("-----BEGIN")));
  } catch {
    throw invalid("the public key is damaged");
  }
  return supported(key);
}

/** Returns true if {@link readPrivateKey} needs a password for this file. */
export function isEncryptedKey(pem: string): boolean {
  return /-----BEGIN ENCRYPTED |Proc-Type: 4,ENCRYPTED/.test(pem);
}

/** Reads a private key from a cosign key file, or from PKCS #8, SEC 1 or PKCS #1 PEM. */
export async function readPrivateKey(pem: string, password = ""): Promise<KeyObject> {
  if (!pem.includes("PRIVATE KEY-----")) {
    throw new ImageError("invalid-argument", "this is not a private key in PEM format", {
      hint: "give the private key, such as cosign.key",
    });
  }
  const sealed = ENCRYPTED.exec(pem)?.[1];
  const der = sealed === undefined ? undefined : await decryptKey(sealed, password);
  let key: KeyObject;
  try {
    key = der
      ? createPrivateKey({ key: der, format: "der", type: "pkcs8" })
      : createPrivateKey({ key: pem.slice(pem.indexOf("-----BEGIN")), passphrase: password });
  } catch (cause) {
    const reason = isEncryptedKey(pem) && !der ? "the password is wrong, or " : "";
    throw new ImageError("invalid-argument", `${reason}the private key is damaged`, { cause });
  }
  return supported(key);
}

/** Creates an ECDSA P-256 key pair in cosign's file formats. The password may be empty. */
export async function generateKeyPair(password: string): Promise<KeyPair> {
  const { privateKey, publicKey } = generateKeyPairSync("ec", {
    namedCurve: "P-256",
    privateKeyEncoding: { type: "pkcs8", format: "der" },
    publicKeyEncoding: { type: "spki", format: "pem" },
  });
  const lines = (await encryptKey(privateKey, password)).match(/.{1,64}/g)!.join("\n");
  const label = "ENCRYPTED SIGSTORE PRIVATE KEY";
  return { privateKey: `-----BEGIN ${label}-----\n${lines}\n-----END ${label}-----\n`, publicKey };
}

/** cosign 3 signs with other types too, but then fails to verify its own signatures. */
function supported(key: KeyObject): KeyObject {
  const { namedCurve, modulusLength: bits = 0 } = key.asymmetricKeyDetails ?? {};
  if (namedCurve === "prime256v1") return key;
  if (key.asymmetricKeyType === "rsa" && bits >= RSA_BITS.min && bits <= RSA_BITS.max) return key;
  const type = namedCurve ?? `${key.asymmetricKeyType}${bits ? ` with ${bits} bits` : ""}`;
  throw new ImageError("unsupported", `the key type ${type} is not supported`, {
    hint: `use ECDSA P-256, or RSA with ${RSA_BITS.min} to ${RSA_BITS.max} bits`,
  });
}
