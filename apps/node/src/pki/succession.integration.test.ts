import { createPublicKey, X509Certificate } from "node:crypto";
import { expect, it } from "vitest";
import { claimOf, identityOf } from "../state/membership/identity.js";
import { createAuthority, generateKey, issueCertificate } from "./authority.js";
import { signSuccessor, wantedAuthorities } from "./succession.js";

const [first, second, third, foreign] = await Promise.all(
  [1, 2, 3, 3].map((generation) => createAuthority("cluster", Date.now(), generation)),
);
const rotation = {
  generation: 3,
  phase: "done",
  previous: second.certificate,
  certificate: third.certificate,
  succession: [signSuccessor(first, second.certificate), signSuccessor(second, third.certificate)],
};

it("follows signatures forward over several rotations, and never back", () => {
  expect(wantedAuthorities([first.certificate], rotation)).toEqual([third.certificate]);
  const stale = { ...rotation, phase: "trust" };
  expect(wantedAuthorities([third.certificate], stale)).toEqual([third.certificate]);
  const succession = [signSuccessor(foreign, foreign.certificate)];
  const unsigned = { ...rotation, certificate: foreign.certificate, succession };
  expect(wantedAuthorities([second.certificate], unsigned)).toEqual([]);
});

it("ends the open connections that only the retired CA vouches for", async () => {
  const kindOf = async (authority, role, records = {}, phase = "retire") => {
    const publicKey = createPublicKey(generateKey());
    const subject = { name: "0".repeat(32), role, publicKey, hosts: [] };
    const pem = await issueCertificate(authority, { ...subject, now: 0, lifetimeMs: 1_000 });
    const claim = claimOf(new X509Certificate(pem));
    return identityOf(claim, {
      authority: () => ({ ...rotation, phase }),
      member: () => records.member && { role, keyFingerprint: claim.keyFingerprint },
      client: () => records.client,
    }).kind;
  };
  expect(await kindOf(second, "manager")).toBe("revoked");
  expect(await kindOf(second, "manager", {}, "issue")).toBe("machine");
  expect(await kindOf(second, "manager", { member: true })).toBe("machine");
  expect(await kindOf(third, "manager")).toBe("machine");
  expect(await kindOf(second, "ingress")).toBe("revoked");
  expect(await kindOf(second, "admin", { client: { role: "admin", generation: 2 } })).toBe(
    "revoked",
  );
  expect(await kindOf(second, "admin", { client: { role: "read", generation: 3 } })).toBe(
    "revoked",
  );
  expect(await kindOf(second, "admin", { client: { role: "admin", generation: 3 } })).toBe("user");
});
