import type { TrustedKey } from "@flotilla/client";
import { NodeError } from "../../../errors.js";
import { JobError, toJobError } from "../../../job-error.js";

/** A public key without its prefix. */
export type PublicKey = Pick<TrustedKey, "type" | "fingerprint" | "key">;

/** Parses a key file. Every reader sees the result, so it holds only the public key. Throws `bad-request`. */
export async function readKey(text: string): Promise<PublicKey> {
  try {
    if (text.includes("-----BEGIN PGP ")) return await readOpenPgpKey(text);
    const { fingerprintOf, readPublicKey } = await import("@flotilla/image/signature");
    const parsed = readPublicKey(text);
    const key = parsed.export({ type: "spki", format: "pem" }).toString();
    return { type: "cosign", fingerprint: fingerprintOf(parsed), key };
  } catch (error) {
    const { message, hint } = toJobError(error);
    throw new NodeError("bad-request", `cannot use the key: ${message}`, { ...(hint && { hint }) });
  }
}

async function readOpenPgpKey(text: string): Promise<PublicKey> {
  const { readOpenPgpKeys } = await import("@flotilla/image/aci");
  const [first, ...others] = await readOpenPgpKeys(Buffer.from(text));
  if (first !== undefined && others.length === 0) {
    return { type: "openpgp", fingerprint: first.fingerprint, key: first.key };
  }
  const hint = "export one key with: gpg --armor --export KEY-ID";
  throw new JobError("bad-request", `the file has ${others.length + 1} keys`, hint);
}
