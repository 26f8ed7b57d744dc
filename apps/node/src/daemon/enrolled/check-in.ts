import { catchUp } from "../../pki/catch-up.js";
import type { Enrollment } from "../../pki/enrollment.js";
import { isUnreachable, requestCheckIn } from "../../pki/manager-client.js";
import {
  type CheckInResponse,
  isSameAddresses,
  type MachineAddresses,
} from "../../pki/protocol.js";
import { isRenewalDue } from "../../pki/renewal-time.js";

/**
 * Asks the other managers for this machine's role, and for a certificate if it needs one. If `only` is
 * given, no manager but the one with that API is asked.
 */
export async function checkIn(
  enrollment: Enrollment,
  addresses: MachineAddresses,
  signal: AbortSignal,
  only?: string,
): Promise<CheckInResponse> {
  const { otherManagers, certificate, state } = enrollment;
  const renew =
    isRenewalDue(certificate, Date.now()) || !isSameAddresses(state.addresses, addresses);
  const apis = only === undefined ? otherManagers.map(({ api }) => api) : [only];
  const ask = (): Promise<CheckInResponse> =>
    requestCheckIn(apis, enrollment.credentials, { addresses, renew }, signal);
  try {
    return await ask();
  } catch (error) {
    // The managers may have certificates of a CA that is newer than this machine's.
    const isNewCa =
      isUnreachable(error) && (await catchUp(enrollment, apis, signal).catch(() => false));
    if (!isNewCa) throw error;
    return await ask();
  }
}
