import { X509Certificate } from "node:crypto";
import { rootCertificates } from "node:tls";
import { expect, it } from "vitest";
import { expiryWarning } from "./expiry.js";

it("warns from 30 days before a certificate's end on", () => {
  const [certificate] = rootCertificates;
  const end = Date.parse(new X509Certificate(certificate).validTo);
  const verbAt = (days) =>
    /expire[sd]/.exec(expiryWarning(certificate, end + days * 86_400_000))?.[0];
  expect([-31, -29, 1].map(verbAt)).toEqual([undefined, "expires", "expired"]);
});
