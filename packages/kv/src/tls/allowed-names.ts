import { checkServerIdentity, type PeerCertificate } from "node:tls";

/** The names allowed in client certificates. If both lists are empty, any trusted one passes. */
export interface AllowedNames {
  readonly commonNames: readonly string[];
  /** Matched against the subject alternative names. */
  readonly hostnames: readonly string[];
}

/** Returns why a certificate is rejected, or null. As in etcd, common names are checked first. */
export function refusalOf(certificate: PeerCertificate, allowed: AllowedNames): string | null {
  const { commonNames, hostnames } = allowed;
  const { CN } = certificate.subject ?? {};
  if (commonNames.length > 0 && !commonNames.some((name) => name === CN)) {
    return `the certificate's common name "${CN ?? ""}" is not ${commonNames.join(" or ")}`;
  }
  const isOf = (name: string): boolean => checkServerIdentity(name, certificate) === undefined;
  if (hostnames.length > 0 && !hostnames.some(isOf)) {
    const names = certificate.subjectaltname ?? "nobody";
    return `the certificate is valid for ${names}, not ${hostnames.join(" or ")}`;
  }
  return null;
}
