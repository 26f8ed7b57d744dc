import type { X509Certificate } from "node:crypto";

/** Certificates are valid from this long before they are issued, to tolerate slow clocks. */
export const BACKDATE_MS: number = 3_600_000;

type Validity = Pick<X509Certificate, "validFrom" | "validTo">;

/** Whether a certificate is valid at `now` (milliseconds since the epoch). */
export function isValidAt({ validFrom, validTo }: Validity, now: number): boolean {
  return Date.parse(validFrom) <= now && now < Date.parse(validTo);
}

/** Whether half of a certificate's lifetime has passed, or a wrong clock dated it in the future. */
export function isRenewalDue(certificate: Validity, now: number): boolean {
  const issuedAt = Date.parse(certificate.validFrom) + BACKDATE_MS;
  const half = (issuedAt + Date.parse(certificate.validTo)) / 2;
  return now >= half || !isValidAt(certificate, now);
}
