import { createSecureContext, rootCertificates, type SecureContext } from "node:tls";
import { messageOf } from "@flotilla/internal";
import { ImageError } from "../errors.js";
import { splitCertificates } from "./certificates.js";
import type { TlsSettings } from "./transport.js";

/** Returns connection options that trust `ca` in addition to Node's own certificates. */
export function trusting({ ca = [], client }: TlsSettings): { secureContext?: SecureContext } {
  if (ca.length === 0 && client === undefined) return {};
  // A system's bundle repeats most of Node's certificates, and parsing them is slow.
  const all = [...rootCertificates, ...ca.flatMap(splitCertificates)];
  const distinct = new Map(all.map((pem) => [pem.replace(/\s/g, ""), pem]));
  // As in Docker, an intermediate CA or the server's own certificate can be the trust anchor.
  const anchors = ca.length > 0 && { ca: [...distinct.values()], allowPartialTrustChain: true };
  try {
    return { secureContext: createSecureContext({ ...anchors, ...client }) };
  } catch (cause) {
    const message = `cannot use the TLS client certificate: ${messageOf(cause)}`;
    const hint = "give a PEM certificate and its unencrypted PEM key";
    throw new ImageError("invalid-config", message, { cause, hint });
  }
}
