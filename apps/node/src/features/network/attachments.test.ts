import { expect, it } from "vitest";
import { hasOtherReplica } from "./attachments.js";

const record = (name, alias, healthy = true) => ({
  networks: [{ name, aliases: [alias] }],
  healthy,
});

it.each([
  ["web@1/m1", record("shop", "web"), false],
  ["web@1/m2", record("shop", "web"), true],
  ["web@1/lost", record("shop", "web"), false],
  ["green@1/m1", record("shop", "web"), true],
  ["web@2/m1", record("shop", "web", false), false],
  ["web@2/m1", record("blog", "web"), false],
  ["db@1/m1", record("shop", "db"), false],
])("takes %s with %j for another replica: %s", (key, value, expected) => {
  const view = {
    machines: new Set(["m1", "m2"]),
    records: { attachment: new Map([[key, { value }]]) },
  };
  const own = { ...record("shop", "web"), unit: "web@1", machine: "m1" };
  expect(hasOtherReplica(view, own)).toBe(expected);
});
