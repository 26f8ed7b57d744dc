import { X509Certificate } from "node:crypto";

const PEM = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;

/**
 * Verifies a certificate that is limited to a project: one of the CAs in the PEM bundle has signed
 * it, and it is valid at `now`. TLS itself rejects it because of its critical extension, but the
 * handshake still proves that the client has its key.
 */
export function isIssuedBy(certificate: X509Certificate, bundle: string, now: number): boolean {
  if (now < Date.parse(certificate.validFrom) || now > Date.parse(certificate.validTo))
    return false;
  return (bundle.match(PEM) ?? []).some((pem) =>
    certificate.verify(new X509Certificate(pem).publicKey),
  );
}
