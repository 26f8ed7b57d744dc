import { createHash, X509Certificate } from "node:crypto";
import type { Role } from "@flotilla/client";
import { caGeneration } from "@flotilla/client/internal";
import { CURRENT_AUTHORITY } from "../kinds/membership.js";
import type { Records } from "../records.js";
import type { ClusterView } from "../view/cluster-view.js";

/** Managers hold the store and the CA. Workers only run units. */
export type MachineRole = "manager" | "worker";

/** User roles, weakest first. Each includes the ones before it. */
export const USER_ROLES: readonly Role[] = ["read", "deploy", "admin"];

/**
 * The identity that a verified certificate claims:
 *
 * - `machine`: `CN=<machine ID>` with `OU=manager` or `OU=worker`, as the built-in CA issues them.
 * - `user`: `OU=read`, `OU=deploy` or `OU=admin`. Its `project` comes from the cluster's record.
 * - `unscoped`: anything else. Machines with hand-made certificates are of this kind.
 */
export type CertificateClaim = {
  readonly name: string;
  readonly keyFingerprint: string;
  /** The generation of the CA that issued it. */
  readonly generation: number;
} & (
  | { readonly kind: "machine"; readonly role: MachineRole }
  | {
      readonly kind: "user";
      readonly role: Role;
      readonly project?: string;
      /** The end of the certificate's validity, in milliseconds since the epoch. */
      readonly expiresAt?: number;
    }
  | { readonly kind: "unscoped" }
);

/** A claim after the cluster's records were applied to it. */
export type Identity =
  CertificateClaim | { readonly kind: "revoked"; readonly name: string; readonly reason: string };

/** The records that override what certificates claim. */
export interface IdentityRecords {
  member(machineId: string): Records["member"] | undefined;
  client(keyFingerprint: string): Records["client"] | undefined;
  authority(): Records["authority"] | undefined;
}

/** Looks those records up in a view. */
export function identityRecords({ records }: Pick<ClusterView, "records">): IdentityRecords {
  return {
    member: (id) => records.member.get(id)?.value,
    client: (fingerprint) => records.client.get(fingerprint)?.value,
    authority: () => records.authority.get(CURRENT_AUTHORITY)?.value,
  };
}

const MACHINE_ID = /^[0-9a-f]{32}$/;

/** Reads the claim from a certificate's subject. The caller must have verified the certificate. */
export function claimOf(certificate: X509Certificate): CertificateClaim {
  const { subject } = certificate.toLegacyObject();
  const name = String(subject?.CN ?? "");
  const units: unknown[] = [subject?.OU].flat();
  const key = certificate.publicKey.export({ type: "spki", format: "der" });
  const keyFingerprint = createHash("sha256").update(key).digest("hex");
  const common = { name, keyFingerprint, generation: caGeneration(certificate.issuer) };
  const userRole = USER_ROLES.findLast((role) => units.includes(role));
  if (userRole !== undefined) {
    return { ...common, kind: "user", role: userRole, expiresAt: Date.parse(certificate.validTo) };
  }
  const role = (["worker", "manager"] as const).find((each) => units.includes(each));
  if (role !== undefined && MACHINE_ID.test(name)) return { ...common, kind: "machine", role };
  return { ...common, kind: "unscoped" };
}

/** Whether a PEM certificate is a machine certificate from the built-in CA. */
export function isMachineCertificate(pem: string | undefined): boolean {
  return pem !== undefined && claimOf(new X509Certificate(pem)).kind === "machine";
}

/**
 * Applies the cluster's records to a claim. Without a record the certificate counts, because a new
 * store member must accept its leader before it has any records.
 */
export function identityOf(claim: CertificateClaim, records: IdentityRecords): Identity {
  const { name, keyFingerprint } = claim;
  if (restsOnRetiredCa(claim, records)) {
    return { kind: "revoked", name, reason: `the CA of certificate "${name}" was replaced` };
  }
  if (claim.kind === "user") {
    const { revoked, project } = records.client(keyFingerprint) ?? {};
    if (revoked) return { kind: "revoked", name, reason: `certificate "${name}" was revoked` };
    return project === undefined ? claim : { ...claim, project };
  }
  if (claim.kind !== "machine") return claim;
  const member = records.member(name);
  if (member === undefined) return claim;
  if (member.removed === true) {
    return { kind: "revoked", name, reason: `machine ${member.name} was removed from the cluster` };
  }
  if (member.keyFingerprint !== keyFingerprint) {
    return { kind: "revoked", name, reason: `machine ${member.name} now has another key` };
  }
  return { ...claim, role: member.role };
}

/**
 * TLS refuses a retired CA only for new connections. An open one may stay if the cluster's records
 * grant its key the same access, so that a rotation interrupts nothing that has followed it.
 */
function restsOnRetiredCa(claim: CertificateClaim, records: IdentityRecords): boolean {
  const rotation = records.authority();
  if (rotation === undefined) return false;
  const isRetired = rotation.phase === "retire" || rotation.phase === "done";
  if (claim.generation >= rotation.generation - (isRetired ? 0 : 1)) return false;
  if (claim.kind === "machine") return records.member(claim.name) === undefined;
  if (claim.kind === "unscoped") return true;
  const client = records.client(claim.keyFingerprint);
  return client?.role !== claim.role || (client.generation ?? 1) <= claim.generation;
}
