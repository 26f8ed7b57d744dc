import type { TrustedKey } from "@flotilla/client";
import { NodeError } from "../errors.js";
import { toJobError } from "../images/errors.js";

/** A public key without its prefix. */
export type PublicKey = Pick<TrustedKey, "type" | "fingerprint" | "key">;

/** Parses a key file. Every reader sees the result, so it holds only the public key. Throws `bad-request`. */
export async function readKey(text: string): Promise<PublicKey> {
  try {
    const { fingerprintOf, readPublicKey } = await import("@flotilla/image/signature");
    const parsed = readPublicKey(text);
    const key = parsed.export({ type: "spki", format: "pem" }).toString();
    return { type: "cosign", fingerprint: fingerprintOf(parsed), key };
  } catch (error) {
    const { message, hint } = toJobError(error);
    throw new NodeError("bad-request", `cannot use the key: ${message}`, { ...(hint && { hint }) });
  }
}
