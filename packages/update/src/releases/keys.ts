import {
  createHash,
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  type KeyObject,
} from "node:crypto";
import { UpdateError } from "../errors.js";

/** An Ed25519 public key that releases are checked against. */
export interface PublicKey {
  /** The first 16 hex digits of the key's SHA-256. */
  readonly id: string;
  /** SPKI in PEM. */
  readonly pem: string;
}

/** Creates an Ed25519 key pair. The private key is PKCS #8 in PEM, as `openssl genpkey` writes it. */
export function createSigningKey(): { readonly privateKey: string; readonly publicKey: PublicKey } {
  const { privateKey, publicKey } = generateKeyPairSync("ed25519");
  return {
    privateKey: privateKey.export({ type: "pkcs8", format: "pem" }).toString(),
    publicKey: describeKey(publicKey),
  };
}

/** Parses a public key in PEM. Throws `invalid-key` for anything else, including a private key. */
export function parsePublicKey(pem: string): PublicKey {
  if (pem.includes("PRIVATE KEY")) {
    throw new UpdateError("invalid-key", "this is a private key", {
      hint: "give the public key, and keep the private one off the cluster",
    });
  }
  return describeKey(parseKey(pem, "public", createPublicKey));
}

export function parsePrivateKey(pem: string): KeyObject {
  return parseKey(pem, "private", createPrivateKey);
}

export function describeKey(key: KeyObject): PublicKey {
  const der = key.export({ type: "spki", format: "der" });
  return {
    id: createHash("sha256").update(der).digest("hex").slice(0, 16),
    pem: key.export({ type: "spki", format: "pem" }).toString(),
  };
}

function parseKey(pem: string, type: string, parse: (pem: string) => KeyObject): KeyObject {
  let cause: unknown;
  try {
    const key = parse(pem);
    if (key.asymmetricKeyType === "ed25519") return key;
  } catch (error) {
    cause = error;
  }
  throw new UpdateError("invalid-key", `not an unencrypted Ed25519 ${type} key in PEM`, { cause });
}
