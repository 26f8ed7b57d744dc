import type { Buffer } from "node:buffer";
import type { X509 } from "./x509.js";

/**
 * Returns the serial numbers in a revocation list (RFC 5280 §5.1; PEM or DER), in the hexadecimal form
 * that Node reports for a certificate. Like etcd, and unlike OpenSSL, it accepts a list after its
 * `nextUpdate` time. Throws RangeError if the file is not a revocation list.
 */
export function revokedSerials(x509: X509, file: Buffer): ReadonlySet<string> {
  try {
    const pem = /-----BEGIN X509 CRL-----[^-]+-----END X509 CRL-----/.exec(file.toString("latin1"));
    // The default limit would refuse a list of a few thousand entries.
    const options = { berOptions: { maxNodes: file.length } };
    const { entries } = new x509.X509Crl(pem?.[0] ?? new Uint8Array(file), options);
    return new Set(
      entries.map((entry) => entry.serialNumber.replace(/^(00)+(?=.)/, "").toUpperCase()),
    );
  } catch (cause) {
    throw new RangeError("not a certificate revocation list", { cause });
  }
}
