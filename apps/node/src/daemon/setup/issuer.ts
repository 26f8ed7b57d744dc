import type { Client } from "@flotilla/client";
import type { Config } from "../../config/options.js";
import {
  type Authority,
  CLIENT_LIFETIME_MS,
  issueCertificate,
  parsePublicKey,
} from "../../pki/authority.js";
import type { Enrollment } from "../../pki/enrollment.js";
import { authorityFingerprint, keyFingerprint } from "../../pki/fingerprint.js";
import { createJoinToken, JOIN_TOKEN_TTL_MS } from "../../pki/join-token.js";
import { addPendingRecords } from "../../pki/pending-records.js";
import { generationOf } from "../../pki/succession.js";
import { registryKeys } from "../../state/keys.js";
import { joinTokenKey } from "../../state/membership/member-table.js";
import { encodeRecord } from "../../state/records.js";

const ADMIN = { name: "admin", role: "admin" } as const;

/** Creates the credentials that `flotillad init` hands out. */
export interface Issuer {
  /** Returns a token that adds managers until there are three, and then workers. */
  joinToken(): Promise<string>;
  /** Returns an admin certificate for a public key (PEM). */
  adminCertificate(publicKey: string): Promise<string>;
}

/** Returns an issuer that asks the running daemon. */
export function onlineIssuer({ membership }: Client): Issuer {
  return {
    joinToken: async () => (await membership.createJoinToken({ role: "auto" })).token,
    adminCertificate: async (publicKey) =>
      (await membership.issueCertificate({ ...ADMIN, publicKey })).certificate,
  };
}

/** Returns an issuer for a daemon that is not running. The daemon stores the records when it starts. */
export function offlineIssuer(
  config: Config,
  enrollment: Enrollment,
  authority: Authority,
): Issuer {
  const keys = registryKeys(config["key-prefix"]);
  return {
    async joinToken() {
      const { id, text, record } = createJoinToken({
        fingerprint: authorityFingerprint(authority.certificate),
        apis: enrollment.state.managers.map(({ api }) => api),
        role: "auto",
        now: Date.now(),
        ttlMs: JOIN_TOKEN_TTL_MS,
      });
      addPendingRecords(enrollment, { [joinTokenKey(keys, id)]: JSON.stringify(record) });
      return text;
    },
    adminCertificate(pem) {
      const publicKey = parsePublicKey(pem);
      const now = Date.now();
      const generation = generationOf(authority.certificate);
      const record = encodeRecord("client", {
        ...ADMIN,
        generation,
        expiresAt: now + CLIENT_LIFETIME_MS,
      });
      addPendingRecords(enrollment, { [keys.of("client", keyFingerprint(publicKey))]: record });
      const request = { ...ADMIN, publicKey, hosts: [], now, lifetimeMs: CLIENT_LIFETIME_MS };
      return issueCertificate(authority, request);
    },
  };
}
