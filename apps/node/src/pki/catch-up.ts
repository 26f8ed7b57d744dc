import { withLimit } from "../limited.js";
import type { Enrollment } from "./enrollment.js";
import { fetchSuccession, requestCatchUp } from "./manager-client.js";
import { wantedAuthorities, withSuccessors } from "./succession.js";

const TIMEOUT_MS = 5_000;

/**
 * Gets the current CA and a certificate from it, however many rotations the machine has missed. The
 * machine verifies the managers through the signatures that lead from its own CA to theirs. They
 * know it by its key, and need no quorum. Returns whether any file changed.
 */
export function catchUp(
  enrollment: Enrollment,
  apis: readonly string[],
  signal: AbortSignal,
): Promise<boolean> {
  return withLimit(signal, TIMEOUT_MS, async (limit) => {
    const succession = await fetchSuccession(apis, limit);
    const before = enrollment.credentials;
    const ca = withSuccessors(enrollment.authorities, succession).join("");
    const { rotation, certificate, caKey } = await requestCatchUp(apis, { ...before, ca }, limit);
    const wanted = wantedAuthorities(enrollment.authorities, rotation);
    if (wanted.length === 0) return false;
    enrollment.trust(wanted, caKey);
    if (certificate !== undefined) enrollment.acceptCertificate(certificate);
    const after = enrollment.credentials;
    return after.ca !== before.ca || after.cert !== before.cert;
  });
}
