import { ACI_SCHEME } from "@flotilla/image/reference";
import type { ClusterView } from "../../state/view/cluster-view.js";
import type { Catalog } from "./catalog.js";
import type { AciImport } from "./jobs.js";
import { keysFor, policyOf } from "./trust/policy.js";
import type { SignatureStore } from "./trust/signature-store.js";

/** The parts that an import's inputs come from. */
export interface AciImportSources {
  readonly view: ClusterView;
  readonly catalog: Catalog;
  readonly signatures: Pick<SignatureStore, "of">;
}

/**
 * Collects the keys for an import, and the cluster's ACIs that may be its dependencies, newest tag
 * first. A verified image must not contain the files of one that was never verified.
 */
export function aciImport(
  { view, catalog, signatures }: AciImportSources,
  skipVerify: boolean | undefined,
): AciImport {
  const all = policyOf(view);
  const policy = { ...all, keys: all.keys.filter(({ type }) => type === "openpgp") };
  const isVerified = (reference: string, digest: string): boolean => {
    const signers = signatures.of(digest).map(({ fingerprint }) => fingerprint);
    return keysFor(policy, reference).some(({ fingerprint }) => signers.includes(fingerprint));
  };
  const known = [...view.records.imageTag]
    .filter(([reference]) => reference.startsWith(ACI_SCHEME))
    .filter(([reference, { value }]) => skipVerify || isVerified(reference, value.digest))
    .sort(([, a], [, b]) => b.modRevision - a.modRevision)
    .map(([reference, { value }]) => ({ reference, image: catalog.locate(value.digest) }));
  return { keys: skipVerify ? "skip" : policy.keys, known };
}
