import type { KnownFinding } from "@flotilla/client";
import { hasCapability } from "@flotilla/internal";
import { upMachinesWithout } from "../../../state/capabilities/queries.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import { displayName } from "../references.js";
import { policyOf } from "./policy.js";
import type { Verifier } from "./verifier.js";

/** Reports the units that cannot start again, and the machines that cannot verify signatures. */
export async function trustFindings(
  view: ClusterView,
  verifier: Verifier,
): Promise<KnownFinding[]> {
  const policy = policyOf(view);
  if (policy.keys.length === 0 && !policy.requireSignatures) return [];
  const units = (await verifier.unverified(policy)).map(
    ({ unit, image, reason }): KnownFinding => ({
      severity: "warning",
      code: "image-untrusted",
      where: unit,
      what: `its next start fails, because image ${displayName(image)} is not trusted: ${reason}`,
      hint: "sign the image with flotilla image sign, or deploy a signed one",
    }),
  );
  const machines = upMachinesWithout(view, "trust")
    .filter((machine) => hasCapability(machine, "containers"))
    .map(
      ({ name }): KnownFinding => ({
        severity: "warning",
        code: "trust-unsupported",
        where: name,
        what: "this machine's version of Flotilla cannot verify image signatures",
        hint: "update the machine; units that need a signature are placed elsewhere",
      }),
    );
  return [...units, ...machines];
}
