import { sign, verify, X509Certificate } from "node:crypto";
import { caGeneration } from "@flotilla/client/internal";
import type { Authority } from "./authority.js";

/** The record of the last rotation of the CA. */
export interface CaRotation {
  readonly generation: number;
  readonly phase: "trust" | "contexts" | "issue" | "retire" | "done";
  readonly certificate: string;
  readonly previous: string;
  readonly succession: { certificate: string; signature: string }[];
  readonly startedAt: number;
  readonly finishedAt?: number;
  readonly acknowledged?: boolean;
}
/** A CA's certificate with the signature of the CA that it replaces. */
type Successor = CaRotation["succession"][number];

/** Returns the certificates of a PEM bundle, in order. */
export function splitCertificates(bundle: string): string[] {
  const found = bundle.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [];
  return found.map((pem) => new X509Certificate(pem).toString());
}

/** Returns a CA's generation. The first CA of a cluster has 1. */
export function generationOf(certificate: string): number {
  return caGeneration(new X509Certificate(certificate).subject);
}

/** Whether a CA has signed a certificate. */
export function isSignedBy(certificate: X509Certificate, ca: string): boolean {
  return certificate.verify(new X509Certificate(ca).publicKey);
}

/** Names a CA as the successor of another. */
export function signSuccessor({ key }: Authority, certificate: string): Successor {
  return { certificate, signature: sign("sha256", statement(certificate), key).toString("base64") };
}

/**
 * Returns the trusted CAs and their direct and indirect successors. It never adds a predecessor, so a
 * stale or restored record cannot bring a retired CA back.
 */
export function withSuccessors(
  trusted: readonly string[],
  succession: readonly Successor[],
): string[] {
  const all = [...trusted];
  for (const { certificate, signature } of succession) {
    const isSigner = (ca: string): boolean =>
      verify("sha256", statement(certificate), ca, Buffer.from(signature, "base64"));
    if (!all.includes(certificate) && all.some(isSigner)) all.push(certificate);
  }
  return all;
}

/**
 * Returns the CAs that a machine should trust now, starting with the one that signs machines'
 * certificates. The result is empty if the record has nothing to do with the machine's CAs.
 */
export function wantedAuthorities(trusted: readonly string[], rotation: CaRotation): string[] {
  const { phase, previous, certificate, succession } = rotation;
  const wanted = {
    trust: [previous, certificate],
    contexts: [previous, certificate],
    issue: [certificate, previous],
    retire: [certificate],
    done: [certificate],
  }[phase];
  const permitted = withSuccessors(trusted, succession);
  return wanted.filter((each) => permitted.includes(each));
}

function statement(certificate: string): Buffer {
  return Buffer.from(`flotilla successor\n${certificate}`);
}
