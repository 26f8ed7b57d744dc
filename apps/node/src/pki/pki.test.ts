import { createPublicKey, X509Certificate } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { expect, it, onTestFinished } from "vitest";
import { createAuthority, generateKey, issueCertificate } from "./authority.js";
import { authorityFingerprint } from "./fingerprint.js";
import { createJoinToken, isSecretOf, parseJoinToken } from "./join-token.js";
import { fetchAuthority, requestJoin } from "./manager-client.js";
import { isRenewalDue } from "./renewal-time.js";

const now = Math.floor(Date.now() / 1_000) * 1_000;
const [ours, theirs] = [await createAuthority("ours", now), await createAuthority("theirs", now)];
const fingerprint = authorityFingerprint(ours.certificate);
const { signal } = new AbortController();

async function issue(authority, role, hosts = ["127.0.0.1"]) {
  const key = generateKey();
  const request = {
    name: "m",
    role,
    publicKey: createPublicKey(key),
    hosts,
    now,
    lifetimeMs: 3_600_000,
  };
  return { key, cert: await issueCertificate(authority, request) };
}

/** A server that gives every request the same CA certificate, and records the paths. */
async function serve(tls, certificate) {
  const paths: string[] = [];
  const server = createServer(tls, (request, response) => {
    paths.push(request.url!);
    response.end(JSON.stringify({ certificate }));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  const api = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return { api, paths, token: { id: "", secret: "", fingerprint, apis: [api] } };
}

it("issues certificates for addresses and names, and renews them at half their lifetime", async () => {
  const certificate = new X509Certificate(
    (await issue(ours, "worker", ["fd00::1", "n1.example"])).cert,
  );
  expect(certificate.subject).toBe("OU=worker\nCN=m");
  expect(certificate.verify(new X509Certificate(ours.certificate).publicKey)).toBe(true);
  expect([certificate.checkIP("fd00::1"), certificate.checkHost("n1.example")]).not.toContain(
    undefined,
  );
  const dueAfter = (minutes) => isRenewalDue(certificate, now + minutes * 60_000);
  expect([-61, -59, 29, 30].map(dueAfter)).toEqual([true, false, false, true]);
});

it("reads a token that was wrapped, and detects a damaged one", () => {
  const apis = ["https://10.0.0.1:49153", "https://[fd00::1]:49153"];
  const { id, text, record } = createJoinToken({ fingerprint, apis, role: "auto", now, ttlMs: 1 });
  const token = parseJoinToken(`\uFEFF${text.slice(0, 50)}\r\n  ${text.slice(50)}\r\n`);
  expect(token).toMatchObject({ id, fingerprint, apis });
  expect([isSecretOf(record, token.secret), isSecretOf(record, record.hash)]).toEqual([
    true,
    false,
  ]);
  for (let length = 0; length < text.length; length++) {
    expect(() => parseJoinToken(text.slice(0, length))).toThrow(/join token/);
  }
});

it("trusts only the CA that the token names", async () => {
  const tls = await issue(theirs, "manager");
  const other = await serve(tls, theirs.certificate);
  await expect(fetchAuthority(other.token, signal)).rejects.toThrow("not the cluster that issued");
  const both = await serve(tls, ours.certificate + theirs.certificate);
  expect((await fetchAuthority(both.token, signal)).ca).toBe(ours.certificate);
});

it.each([
  ["another cluster's manager", theirs, "manager"],
  ["a worker", ours, "worker"],
])("does not send the secret to %s", async (_, authority, role) => {
  const { token, paths } = await serve(await issue(authority, role), ours.certificate);
  const manager = await fetchAuthority(token, signal);
  await expect(requestJoin(manager, {} as never, signal)).rejects.toThrow("cannot reach a manager");
  expect(paths).toEqual(["/flotilla/v1/local/ca"]);
});
