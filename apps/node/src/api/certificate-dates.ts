import { X509Certificate } from "node:crypto";
import { readFile } from "node:fs/promises";
import type { MachineReport } from "@flotilla/client";
import type { Config } from "../config/options.js";
import { BACKDATE_MS } from "../pki/renewal-time.js";
import { claimOf } from "../state/membership/identity.js";

const OPTIONS = ["api-cert-file", "peer-cert-file", "cert-file", "store-cert-file"] as const;

/** Returns the expiry dates of the machine's certificates. Unreadable ones are skipped. */
export async function certificateDates(config: Config): Promise<MachineReport["certificates"]> {
  const files = new Set(OPTIONS.map((option) => config[option]).filter(Boolean));
  const dates = await Promise.all(
    [...files].map(async (file) => {
      try {
        const certificate = new X509Certificate(await readFile(file));
        const expiresAt = Date.parse(certificate.validTo);
        if (claimOf(certificate).kind !== "machine") return [{ file, expiresAt }];
        // Renewal begins when half of the lifetime is left.
        const lifetimeMs = expiresAt - Date.parse(certificate.validFrom) - BACKDATE_MS;
        return [{ file, expiresAt, renewBy: Math.round(expiresAt - lifetimeMs / 3) }];
      } catch {
        return [];
      }
    }),
  );
  return dates.flat();
}
