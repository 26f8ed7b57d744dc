import { X509Certificate } from "node:crypto";

const DAY_MS = 86_400_000;
const NOTICE_MS = 30 * DAY_MS;

/** Returns a warning if a client certificate is in its last 30 days, and in the last tenth of its life. */
export function expiryWarning(certificate: string, now: number): string | undefined {
  let parsed: X509Certificate;
  try {
    parsed = new X509Certificate(certificate);
  } catch {
    // The connection reports a certificate that cannot be read.
    return undefined;
  }
  const [from, until] = [Date.parse(parsed.validFrom), Date.parse(parsed.validTo)];
  if (until - now > Math.min(NOTICE_MS, (until - from) / 10)) return undefined;
  const day = new Date(until).toISOString().slice(0, 10);
  const verb = until > now ? "expires" : "expired";
  return `warning: your certificate ${verb} on ${day}; an admin can issue another with flotilla context create`;
}
