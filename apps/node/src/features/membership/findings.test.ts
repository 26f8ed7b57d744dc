import { expect, it } from "vitest";
import { startImageState } from "../../../test/support/image-state.js";
import { credentialFindings } from "./findings.js";

const apiOf = (name: string) => `https://${name}:49153`;

it.each([
  ["recorded", { endpoints: [apiOf("m1")] }],
  ["not recorded, as by an earlier release", {}],
])("follows a credential whose endpoints are %s", async (_, recorded) => {
  const { view, put } = await startImageState();
  const addresses = { keyFingerprint: "", ip: "", peerUrl: "", clientUrl: "", joinedAt: 0 };
  const member = (name, more = {}) =>
    put("member", name, { name, role: "manager", api: apiOf(name), ...addresses, ...more });
  const credential = { name: "ci", role: "deploy", project: "shop", expiresAt: 10, ...recorded };
  const problems = (now = 0) => credentialFindings(view, now).map(({ what }) => what);
  await member("m1");
  await put("client", "a".repeat(64), credential);
  await put("client", "b".repeat(64), { ...credential, name: "laptop", role: "admin" });
  await member("m2");
  expect(problems()).toEqual([]);
  await member("m3");
  expect(problems()).toEqual([expect.stringContaining("ci knows only the manager m1")]);
  await member("m1", { removed: true });
  expect(problems()).toEqual(["the credential ci knows none of the present managers"]);
  expect(credentialFindings(view, 0)[0].hint).toContain("ci --role deploy --project shop,");
  expect(problems(10)).toEqual([]);
  await member("m4", { api: apiOf("m1") });
  expect(problems()).toEqual([expect.stringContaining("ci knows only the manager m4")]);
});
