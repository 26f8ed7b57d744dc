import { readFileSync } from "node:fs";
import { createSecureContext, type SecureContextOptions } from "node:tls";
import { messageOf } from "@flotilla/internal";
import { KvError } from "../api/errors.js";

/** Throws KvError `invalid-options` for unusable PEM, such as a key that does not match. */
export function checkPem(options: SecureContextOptions, certFile: string | undefined): void {
  try {
    createSecureContext(options);
  } catch (error) {
    const why = messageOf(error);
    const of = certFile === undefined ? "the CA file" : `${certFile} and its key`;
    throw new KvError("invalid-options", `cannot use ${of}: ${why}`, { cause: error });
  }
}

export function readPem(file: string): Buffer {
  try {
    return readFileSync(file);
  } catch (error) {
    const why = messageOf(error);
    throw new KvError("invalid-options", `cannot read the TLS file ${file}: ${why}`, {
      cause: error,
    });
  }
}
