import { generateKeyPairSync } from "node:crypto";
import { withPins } from "@flotilla/client/internal";
import { signImage } from "@flotilla/image/signature";
import { expect, it } from "vitest";
import { digestOf, startImageState } from "../../../../test/support/image-state.js";
import { resolveUnit } from "../../../state/units/unit-resolver.js";
import { ImageResolver } from "../resolver.js";
import { keysFor } from "./policy.js";
import { PolicyWriter, select } from "./policy-writer.js";
import { normalizePrefix } from "./prefix.js";
import { SignatureStore } from "./signature-store.js";
import { Verifier } from "./verifier.js";

const IMAGE = { reference: "r.test/team/web:latest", digest: digestOf("1") };
const SOURCE = "[Container]\nImage=r.test/team/web\nNetwork=none\n";
const PINNED = withPins(SOURCE, { [`image:${IMAGE.reference}`]: IMAGE.digest });
const signal = new AbortController().signal;
const signer = () => {
  const { privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  return signImage("r.test/team/web", IMAGE.digest, privateKey);
};
const [alice, bob] = [signer(), signer()];

async function setUp() {
  const state = await startImageState("m1");
  const registry = { signatures: [], isDown: false };
  const lookUp = async () => {
    if (registry.isDown) throw new Error("the registry is down");
    return { signatures: registry.signatures, failures: [] };
  };
  const signatures = new SignatureStore(state);
  const verifier = new Verifier({ ...state, signatures, lookUp });
  const policy = new PolicyWriter({ ...state, signatures, verifier });
  const trust = ({ publicKey: key }, prefix = "r.test/team") =>
    policy.addKey({ prefix, key }, signal);
  return { ...state, registry, signatures, verifier, policy, trust };
}

it.each([
  ["r.test", "r.test/a/b:1", true],
  ["R.test/a/", "r.TEST/a/b", true],
  ["r.test/a", `r.test/a@${digestOf("1")}`, true],
  ["r.test/a", "r.test/ab", false],
  ["r.test/a/b", "r.test/a", false],
  ["r.test", "r.test.example/a", false],
  ["r.test", "r.test:5000/a", false],
  ["r.test", "r.test:443/a", true],
  ["r.test:5000", "r.test:05000/a", true],
  ["localhost", "localhost/web", true],
  ["docker.io", "nginx", true],
  ["docker.io/acme", "index.docker.io/acme/web", true],
  ["acme/web", "docker.io/acme/web:2", true],
  ["docker.io/library/nginx", "nginx:1", true],
  ["docker.io/nginx", "docker.io/nginx", true],
  ["docker.io/acme", "nginx", false],
])("prefix %s covers %s: %s", (prefix, image, expected) => {
  const keys = [{ prefix: normalizePrefix(prefix) }];
  expect(keysFor({ keys }, image)).toEqual(expected ? keys : []);
});

it.each([
  ["", "not the start of a valid"],
  ["nginx", "names no registry"],
  ["r.test/*", "no wildcards"],
  ["https://r.test", "no scheme"],
  ["r.test/web:1", "no tag or digest"],
  ["r.test/../x", "not the start of a valid"],
])("refuses the prefix %j", (prefix, reason) => {
  expect(() => normalizePrefix(prefix)).toThrow(reason);
});

it("rotates a key without a moment in which a signed unit cannot start", async () => {
  const { put, registry, trust, policy, verifier } = await setUp();
  await put("unit", "web.service", { content: PINNED, hash: "h" });
  registry.signatures = alice.signatures;
  const first = await trust(alice);
  expect(first.unverified).toEqual([]);
  await verifier.check(IMAGE);

  const second = await trust(bob, "r.test");
  registry.signatures = bob.signatures;
  const remove = ({ changed }) =>
    policy.removeKeys(
      { fingerprint: changed[0].fingerprint.slice(0, 8), accept: "unsigned-images" },
      signal,
    );
  expect((await remove(first)).unverified).toEqual([]);
  registry.isDown = true;
  await verifier.check(IMAGE);

  await trust(signer());
  expect((await remove(second)).unverified).toMatchObject([
    { unit: "web.service", reason: expect.stringMatching(/not match a trusted key.*is down/) },
  ]);
  await expect(verifier.check(IMAGE)).rejects.toThrow("does not match a trusted key");
  await expect(remove(second)).rejects.toMatchObject({ code: "not-found" });
  await expect(policy.removeKeys({}, signal)).rejects.toThrow("name a prefix");
});

it("ends the requirement of a prefix only if the request names that", async () => {
  const { trust, policy } = await setUp();
  const [{ fingerprint, prefix }] = (await trust(alice)).changed;
  await expect(policy.removeKeys({ fingerprint }, signal)).rejects.toMatchObject({
    code: "not-accepted",
    consequences: [{ name: `unsigned-images:${prefix}`, class: "opens-access" }],
  });

  const accept = `other,unsigned-images:${prefix}`;
  expect((await policy.removeKeys({ fingerprint, accept }, signal)).keys).toEqual([]);
  await trust(alice);
  expect((await policy.removeKeys({ prefix }, signal)).keys).toEqual([]);
});

it("selects an OpenPGP key by its key ID", () => {
  const fingerprint = "499aca8f8814a18a7f3b137631b03ca8157dfca0";
  const key = { prefix: "r.test", type: "openpgp", fingerprint };
  const query = { fingerprint: "31B03CA8157DFCA0" };
  expect(select([key], query)).toEqual([key]);
  expect(() => select([{ ...key, type: "cosign" }], query)).toThrow("no key");
});

it("applies a key only to its prefix, and stores no signature of other keys", async () => {
  const { registry, trust, verifier, signatures } = await setUp();
  await trust(alice);
  await trust(bob, "r.test/other");
  registry.signatures = bob.signatures;
  await expect(verifier.admit(IMAGE)).rejects.toThrow("does not match a trusted key");
  expect(signatures.of(IMAGE.digest)).toEqual([]);
  expect(await verifier.admit({ ...IMAGE, reference: "r.test/other/web:1" })).toBe(true);
  await expect(verifier.check(IMAGE)).rejects.toThrow("does not match a trusted key");
  expect(await verifier.admit({ ...IMAGE, reference: "r.test/free:1" })).toBe(false);
});

it("verifies a stored signature again, and refuses images if the policy is unreadable", async () => {
  const { put, trust, verifier } = await setUp();
  const { fingerprint } = (await trust(alice)).changed[0];
  await put("signature", `${IMAGE.digest}/${fingerprint}/bundle`, bob.signatures[0]);
  await expect(verifier.check(IMAGE)).rejects.toThrow("does not match a trusted key");
  await put("trustKey", `r.test/team/${fingerprint}`, { format: 99 });
  await expect(verifier.check(IMAGE)).rejects.toThrow("is not trusted");
  await put("trustSettings", "cluster", { format: 99 });
  await expect(verifier.check({ ...IMAGE, reference: "localhost/a:1" })).rejects.toThrow(
    "signatures are required",
  );
});

it("pins the need for a signature in a unit's file", async () => {
  const state = await setUp();
  state.registry.signatures = alice.signatures;
  await state.trust(alice);

  const resolver = new ImageResolver(state);
  const content = await resolveUnit([(request) => resolver.resolve(request)], "a.service", PINNED);
  expect(content).toContain("\nMachineMetadata=flotilla.trust=yes\n");
});
