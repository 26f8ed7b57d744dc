import { createPublicKey, generateKeyPairSync } from "node:crypto";
import { beforeAll, expect, it } from "vitest";
import { createAuthority, generateKey, issueCertificate } from "../../../pki/authority.js";
import { checkKeyPair } from "./key-pair.js";

const now = Date.parse("2030-01-01T00:00:00Z");
const key = generateKey();
let root: string;
let leaf: string;

beforeAll(async () => {
  const authority = await createAuthority("test", now);
  const hosts = ["a.test", "*.b.test"];
  const request = { name: "a", role: "ingress", hosts, now, lifetimeMs: 60_000 };
  root = authority.certificate;
  leaf = await issueCertificate(authority, { ...request, publicKey: createPublicKey(key) });
});

it.each(["a.test", "x.b.test", "*.b.test"])("separates a combined file for %s", (host) => {
  const file = `\ufeffBag Attributes\n${leaf}${key}${root}`.replaceAll("\n", "\r\n");
  const checked = checkKeyPair(host, { chain: file, key: file }, now);
  expect(checked).toMatchObject({ chain: leaf + root, key, notAfter: now + 60_000 });
});

it("says what is wrong with a pair", () => {
  const check =
    (pair, host = "a.test", at = now) =>
    () =>
      checkKeyPair(host, { chain: leaf, key, ...pair }, at);
  const exported = (pair, more = {}) =>
    pair.privateKey.export({ type: "pkcs8", format: "pem", ...more });
  const unusual = generateKeyPairSync("ec", { namedCurve: "secp256k1" });
  const encrypted = exported(unusual, { cipher: "aes-128-cbc", passphrase: "x" });
  expect(check({ chain: "password" })).toThrow("no PEM certificate");
  expect(check({ chain: leaf.replace(/\n.{8}/, "\n") })).toThrow("damaged");
  expect(check({ chain: root + leaf })).toThrow("does not belong");
  expect(check({ key: generateKey() })).toThrow("does not belong");
  expect(check({ key: encrypted })).toThrow("no unencrypted PEM private key");
  expect(check({ key: exported(unusual) })).toThrow("the key must be");
  expect(check({}, "b.test")).toThrow("not valid for b.test");
  expect(check({}, "*.a.test")).toThrow("not valid for *.a.test");
  expect(check({}, "a.test", now + 60_000)).toThrow("expired");
});
