import { createHash, type KeyObject, X509Certificate } from "node:crypto";

/** Returns the SHA-256 of a public key (SPKI, DER) in hex. */
export function keyFingerprint(publicKey: KeyObject): string {
  return createHash("sha256")
    .update(publicKey.export({ type: "spki", format: "der" }))
    .digest("hex");
}

/** Returns the fingerprint by which join tokens identify a CA: that of its public key. */
export function authorityFingerprint(certificate: string): string {
  return keyFingerprint(new X509Certificate(certificate).publicKey);
}
