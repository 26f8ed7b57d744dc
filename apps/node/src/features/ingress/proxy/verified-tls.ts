import type { CaddyTraits } from "./caddy-admin.js";

const PEM_CERTIFICATE = /-----BEGIN CERTIFICATE-----([^-]+)-----END CERTIFICATE-----/g;

/**
 * Returns a transport's TLS settings that require a certificate from one of the CAs in `ca` (PEM), or
 * from the system's if it is undefined. They name no server, so it must be for the backend's address.
 */
export function verifiedTls(ca: string | undefined, { hasCaPools }: CaddyTraits): object {
  if (ca === undefined) return {};
  const roots = [...ca.matchAll(PEM_CERTIFICATE)].map(([, body = ""]) => body.replace(/\s/g, ""));
  if (hasCaPools) return { ca: { provider: "inline", trusted_ca_certs: roots } };
  return { root_ca_pool: roots };
}
