import type { TrustInfo } from "@flotilla/client";
import type { FoundSignatures } from "@flotilla/image/signature";
import { JobError } from "../../../job-error.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import { displayName, mayBeInRegistry } from "../references.js";
import { type Candidate, judge } from "./judge.js";
import { keysFor, needsSignature, policyOf } from "./policy.js";

/** What a build needs to verify its base images. The image service has no view of the cluster. */
export interface BuildTrust {
  readonly policy: TrustInfo;
  /** The stored signatures, each with its image's digest. */
  readonly signatures: readonly (readonly [string, Candidate])[];
}

/** Returns the policy and the stored signatures. */
export function buildTrust(view: ClusterView): BuildTrust {
  const signatures = [...view.records.signature].map(([name, { value }]) => {
    const [digest = "", fingerprint = ""] = name.split("/");
    return [digest, { ...value, fingerprint }] as const;
  });
  return { policy: policyOf(view), signatures };
}

/** RUN executes the base image, so the policy applies to it. Throws `untrusted`. */
export async function checkBaseImage(
  { policy, signatures }: BuildTrust,
  { reference, digest }: { readonly reference: string; readonly digest: string },
  lookUp: () => Promise<FoundSignatures>,
): Promise<void> {
  if (!needsSignature(policy, reference)) return;
  const keys = keysFor(policy, reference);
  const stored = signatures.flatMap(([image, signature]) => (image === digest ? signature : []));
  let { reason } = await judge(digest, stored, keys);
  if (reason === undefined) return;
  if (keys.length === 0) reason = "signatures are required, and no key is trusted for this name";
  else if (mayBeInRegistry(reference)) {
    const found = await lookUp();
    ({ reason } = await judge(digest, [...stored, ...found.signatures], keys));
    if (reason === undefined) return;
    if (found.failures.length > 0) reason += ` (${found.failures[0]})`;
  }
  const message = `base image ${displayName(reference)} (${displayName(digest)}) is not trusted: ${reason}`;
  throw new JobError("untrusted", message, "sign it with flotilla image sign, or use a signed one");
}
