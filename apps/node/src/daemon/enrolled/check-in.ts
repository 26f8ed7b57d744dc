import type { Enrollment } from "../../pki/enrollment.js";
import { requestCheckIn } from "../../pki/manager-client.js";
import {
  type CheckInResponse,
  isSameAddresses,
  type MachineAddresses,
} from "../../pki/protocol.js";
import { isRenewalDue } from "../../pki/renewal-time.js";

/** Asks the other managers for this machine's role, and for a certificate if it needs one. */
export function checkIn(
  enrollment: Enrollment,
  addresses: MachineAddresses,
  signal: AbortSignal,
): Promise<CheckInResponse> {
  const { otherManagers, credentials, certificate, state } = enrollment;
  const renew =
    isRenewalDue(certificate, Date.now()) || !isSameAddresses(state.addresses, addresses);
  const apis = otherManagers.map(({ api }) => api);
  return requestCheckIn(apis, credentials, { addresses, renew }, signal);
}
