import { createHash, type KeyObject } from "node:crypto";

/** Returns the SHA-256 of a public key (SPKI, DER) in hex. */
export function keyFingerprint(publicKey: KeyObject): string {
  return createHash("sha256")
    .update(publicKey.export({ type: "spki", format: "der" }))
    .digest("hex");
}
