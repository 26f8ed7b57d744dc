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
    units: new Map(),
    records: { attachment: new Map([[key, { value }]]) },
  };
  const own = { ...record("shop", "web"), unit: "web@1", machine: "m1" };
  expect(hasOtherReplica(view, own)).toBe(expected);
});

it.each([
  { project: "shop", alias: "app", expected: true },
  { project: "blog", alias: "app", expected: false },
  { project: "blog", alias: "site", expected: true },
])("counts a service's name only within its project: %o", ({ project, alias, expected }) => {
  const fileOf = (name) => ({
    value: { content: `[Container]\nImage=app\n[X-Compose]\nProject=${name}\nService=app\n` },
  });
  const own = { ...record("proxy", alias), unit: "shop-app@1.service", machine: "m1" };
  const other = `${project}-app@2.service`;
  const view = {
    machines: new Set(["m1"]),
    units: new Map([
      [own.unit, fileOf("shop")],
      [other, fileOf(project)],
    ]),
    records: { attachment: new Map([[`${other}/m1`, { value: record("proxy", alias) }]]) },
  };
  expect(hasOtherReplica(view, own)).toBe(expected);
});
