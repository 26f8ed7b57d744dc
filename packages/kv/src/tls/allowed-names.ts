import { checkServerIdentity, type PeerCertificate } from "node:tls";

/** Names that callers' certificates are held to; without any, all that are signed are let in. */
export interface AllowedNames {
  readonly commonNames: readonly string[];
  /** Of the subject's alternative names. */
  readonly hostnames: readonly string[];
}

/** Why a certificate is not let in; null for one that is. As etcd, common names come first. */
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
