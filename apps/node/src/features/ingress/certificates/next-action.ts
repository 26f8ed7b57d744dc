import type { IngressRule } from "@flotilla/units";
import type { Records } from "../../../state/records.js";

/** The stored certificate of a host, and the last failure to get one. */
export type CertificateRecord = Records["ingressCertificate"];
export type Issued = NonNullable<CertificateRecord["issued"]>;
export type Failure = NonNullable<CertificateRecord["failure"]>;
export type Source = Issued["source"];

/** The certificate that a host should have. */
export interface Wanted {
  readonly source: Source;
  /** A certificate with another origin is replaced. */
  readonly origin: string;
  /** A failure with another value here is retried at once. */
  readonly attempt: string;
}

/** The next step for one host. */
export type Action =
  | { readonly type: "obtain"; readonly source: Source }
  /** Issue a certificate from the ingress CA, because the wanted one cannot be obtained. */
  | { readonly type: "fall-back" }
  | { readonly type: "delete" }
  /** `until` is in milliseconds since the epoch. */
  | { readonly type: "wait"; readonly until: number };

/** Reserved by RFC 2606, 6762, 7686, 8375 and 9476, or withheld by ICANN; `lan` is common on routers. */
const PRIVATE_NAME =
  /(^|\.)(localhost|localdomain|local|internal|test|example|invalid|onion|alt|arpa|home|corp|lan)$/;

const FIRST_RETRY_MS = 15_000;
const RETRY_MS_MAX = 6 * 3_600_000;

/** Tells whether a public CA could validate the name by HTTP-01. */
export function canBePublic(host: string): boolean {
  return host.includes(".") && !host.startsWith("*") && !PRIVATE_NAME.test(host);
}

/** Resolves `tls=auto`. Returns undefined for plain HTTP. */
export function sourceOf({ host, tls }: IngressRule, hasDirectory: boolean): Source | undefined {
  if (tls !== "auto") return tls === "off" ? undefined : tls;
  return hasDirectory && canBePublic(host) ? "acme" : "internal";
}

/** A certificate is renewed after two thirds of its lifetime, as Let's Encrypt recommends. */
export function renewalTime({
  notBefore,
  notAfter,
}: Pick<Issued, "notBefore" | "notAfter">): number {
  return Math.round(notBefore + ((notAfter - notBefore) * 2) / 3);
}

/**
 * Records a failed attempt. The delay starts at 15 s and quadruples up to 6 h, plus up to 20% jitter.
 * That makes five attempts in the first hour, which is Let's Encrypt's limit of failed validations.
 * `random` is between 0 and 1.
 */
export function nextFailure(
  previous: Failure | undefined,
  { attempt, error }: Pick<Failure, "attempt" | "error">,
  now: number,
  random: number,
): Failure {
  const count = previous?.attempt === attempt ? previous.count + 1 : 1;
  const delay = Math.min(FIRST_RETRY_MS * 4 ** (count - 1), RETRY_MS_MAX);
  return { attempt, count, error, retryAt: Math.round(now + delay * (1 + random / 5)) };
}

/**
 * Decides what to do for one host. The decision depends only on stored records, so a new leader
 * continues where the old one stopped. `wanted` is undefined if no unit needs a certificate for it.
 */
export function nextAction(
  wanted: Wanted | undefined,
  record: CertificateRecord,
  { now, clusterKeyId }: { readonly now: number; readonly clusterKeyId: string | undefined },
): Action {
  const isUsable = record.issued?.key.sealedWith === clusterKeyId;
  const issued = isUsable ? record.issued : undefined;
  if (wanted === undefined) {
    // CAs limit duplicate orders, so the certificate waits for its host to be declared again.
    const isKept = issued?.source === "acme" && now < issued.notAfter;
    return isKept ? { type: "wait", until: issued.notAfter } : { type: "delete" };
  }
  const isCurrent = issued?.source === wanted.source && issued.origin === wanted.origin;
  if (isCurrent && wanted.source === "secret") return { type: "wait", until: Infinity };
  if (isCurrent && now < renewalTime(issued)) return { type: "wait", until: renewalTime(issued) };
  const { failure } = record;
  // A retry time beyond the longest delay was written with a wrong clock.
  const isBackingOff =
    failure?.attempt === wanted.attempt &&
    now < failure.retryAt &&
    failure.retryAt < now + 2 * RETRY_MS_MAX;
  if (!isBackingOff) return { type: "obtain", source: wanted.source };
  const needsFallback =
    issued === undefined || (issued.source === "internal" && now >= renewalTime(issued));
  if (needsFallback && wanted.source !== "internal") return { type: "fall-back" };
  return { type: "wait", until: failure.retryAt };
}
