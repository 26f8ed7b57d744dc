import { generateKeyPairSync } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:https";
import { createClient } from "@flotilla/client";
import { freePorts } from "@flotilla/test-support";
import { expect, it, onTestFinished } from "vitest";
import { createAuthority, issueCertificate } from "../src/pki/authority.js";

async function issue(authority, name: string, role, hosts: string[] = []) {
  const { publicKey, privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  const request = { name, role, publicKey, hosts, now: Date.now(), lifetimeMs: 3_600_000 };
  const key = privateKey.export({ type: "pkcs8", format: "pem" });
  return { cert: await issueCertificate(authority, request), key };
}

it("gives a context of a retired CA the command that replaces it, also if a manager is down", async () => {
  const [old, current] = await Promise.all([1, 2].map((n) => createAuthority("c", Date.now(), n)));
  const ports = await freePorts(2);
  const server = createServer(await issue(current, "m1", "manager", ["127.0.0.1"]));
  await once(server.listen(ports[0], "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  const client = createClient({
    endpoints: ports.map((port) => `https://127.0.0.1:${port}`),
    tls: { ca: old.certificate, ...(await issue(old, "ci", "deploy")) },
  });
  const { hint } = await client.units().catch((error) => error);
  expect(hint).toContain("flotilla context create ci --role deploy (with --project");
  expect(hint).not.toContain("--ca-file");
});
