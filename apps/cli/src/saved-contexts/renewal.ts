import { createPrivateKey, createPublicKey, sign, X509Certificate } from "node:crypto";
import { readFileSync, realpathSync, statSync } from "node:fs";
import { dirname } from "node:path";
import type { Client } from "@flotilla/client";
import { caGeneration, RENEWAL_STATEMENT } from "@flotilla/client/internal";
import { messageOf } from "@flotilla/internal";
import { replaceFileSync } from "@flotilla/internal/node";
import { CliError } from "../errors.js";
import type { CredentialFiles, Environment } from "../options/global-options.js";
import { certificatesDirectory } from "./contexts-file.js";

const CERTIFICATE = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----\r?\n?/g;

/** Whether these files are a user's. A machine's files are renewed by its daemon. */
export function isRenewable({ caFile, certFile }: CredentialFiles): boolean {
  if (caFile === undefined) return false;
  if (certFile === undefined) return true;
  return !/^OU=(manager|worker)$/m.test(new X509Certificate(readFileSync(certFile)).subject);
}

/** Updates a context's CA file and certificate in place. Its private key stays. */
export async function renewFiles(api: Client, files: CredentialFiles): Promise<void> {
  const { caFile, certFile, keyFile } = files;
  const key = keyFile === undefined ? undefined : createPrivateKey(readFileSync(keyFile));
  const proof = key && {
    publicKey: createPublicKey(key).export({ type: "spki", format: "pem" }).toString(),
    signature: sign("sha256", Buffer.from(RENEWAL_STATEMENT), key).toString("base64"),
  };
  const { ca, certificate } = await api.membership.renewContext(proof ? { proof } : {});
  // After an interruption between these writes, the context still works and can be renewed again.
  if (caFile !== undefined) rewrite(caFile, (text) => ca + withoutCluster(text, ca));
  if (certFile !== undefined && certificate !== undefined) {
    rewrite(certFile, (text) => certificate + text.replace(CERTIFICATE, ""));
  }
}

/**
 * Compares a CA file with the header of a cluster that has rotated its CA. Returns a warning if the
 * file lacks the new CA. Deletes a retired CA from a file that this program has stored.
 */
export function followCa(
  environment: Environment,
  caFile: string,
  header: string,
): string | undefined {
  try {
    const generation = Number.parseInt(header, 10);
    const all = readFileSync(caFile, "utf8").match(CERTIFICATE) ?? [];
    const generationOf = (pem: string): number => caGeneration(new X509Certificate(pem).subject);
    const current = all.find((pem) => generationOf(pem) >= generation);
    if (current === undefined) {
      // It is too late to renew a certificate, and the request's own error says what to do.
      if (header.endsWith(" only")) return undefined;
      return "warning: the cluster is replacing its CA; to keep access, run: flotilla context renew";
    }
    const isOwn = dirname(dirname(caFile)) === certificatesDirectory(environment);
    if (isOwn && header.endsWith(" only") && generationOf(current) === generation) {
      rewrite(caFile, () => current);
    }
  } catch {
    // The command has its answer, and the next one tries again.
  }
  return undefined;
}

/** Removes the CAs that have the same organization and cluster ID as `ca`. */
function withoutCluster(text: string, ca: string): string {
  const nameOf = (pem: string): string =>
    new X509Certificate(pem).subject.replace(/^OU=CA \d+\n/m, "");
  return text.replace(CERTIFICATE, (pem) => (nameOf(pem) === nameOf(ca) ? "" : pem));
}

function rewrite(file: string, change: (text: string) => string): void {
  try {
    const path = realpathSync(file);
    const old = readFileSync(path, "utf8");
    const text = change(old);
    if (text === old) return;
    replaceFileSync(path, text, { mode: statSync(path).mode, temporary: `${path}.${process.pid}` });
  } catch (cause) {
    throw new CliError(`cannot update ${file}: ${messageOf(cause)}`, {
      hint: "make the file and its directory writable, then run flotilla context renew",
      cause,
    });
  }
}
