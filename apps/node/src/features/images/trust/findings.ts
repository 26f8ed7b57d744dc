import type { KnownFinding } from "@flotilla/client";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import { displayName } from "../references.js";
import { policyOf } from "./policy.js";
import type { Verifier } from "./verifier.js";

/** Reports the units that cannot start again, because their image is not trusted. */
export async function trustFindings(
  view: ClusterView,
  verifier: Verifier,
): Promise<KnownFinding[]> {
  const policy = policyOf(view);
  if (policy.keys.length === 0 && !policy.requireSignatures) return [];
  return (await verifier.unverified(policy)).map(
    ({ unit, image, reason }): KnownFinding => ({
      severity: "warning",
      code: "image-untrusted",
      where: unit,
      what: `its next start fails, because image ${displayName(image)} is not trusted: ${reason}`,
      hint: "sign the image with flotilla image sign, or deploy a signed one",
    }),
  );
}
