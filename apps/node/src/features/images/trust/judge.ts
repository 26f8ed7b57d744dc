import type { TrustedKey } from "@flotilla/client";
import type { SignatureVerdict } from "@flotilla/image/signature";
import type { Records } from "../../../state/records.js";
import type { StoredSignature } from "./signature-store.js";

/** A signature from the cluster's store, or from a registry. */
export type Candidate = Records["signature"] & { readonly fingerprint?: string };

/** The outcome of checking an image's signatures. */
export interface Judgement {
  readonly valid: StoredSignature[];
  /** Why the image is refused. Undefined if a signature is valid. */
  readonly reason: string | undefined;
}

/** Verifies signatures against the keys that are trusted for an image. */
export async function judge(
  digest: string,
  candidates: readonly Candidate[],
  keys: readonly Pick<TrustedKey, "type" | "fingerprint" | "key">[],
): Promise<Judgement> {
  const { checkSignature, readPublicKey } = await import("@flotilla/image/signature");
  const valid = new Map<string, StoredSignature>();
  const verdicts = new Set<SignatureVerdict>();
  for (const { type, fingerprint, key } of keys) {
    const publicKey = type === "cosign" ? readPublicKey(key) : undefined;
    for (const candidate of candidates) {
      const id = `${fingerprint}/${candidate.format}`;
      if (valid.has(id) || (candidate.fingerprint ?? fingerprint) !== fingerprint) continue;
      let verdict: SignatureVerdict = "wrong-key";
      if (candidate.format === "verified") {
        if (candidate.fingerprint === fingerprint) verdict = "valid";
      } else if (publicKey) verdict = checkSignature(candidate, digest, publicKey);
      if (verdict === "valid") valid.set(id, { ...candidate, fingerprint });
      verdicts.add(verdict);
    }
  }
  const reason = valid.size > 0 ? undefined : reasonFor(candidates.length, verdicts);
  return { valid: [...valid.values()], reason };
}

function reasonFor(count: number, verdicts: ReadonlySet<SignatureVerdict>): string {
  if (count === 0) return "it has no signature";
  if (verdicts.has("wrong-image")) return "its signature is for another digest";
  if (verdicts.has("not-a-signature")) return "a trusted key has attested it, but not signed it";
  return "its signature does not match a trusted key";
}
