import { readDefinition, repin } from "@flotilla/units/internal";
import { expect, it } from "vitest";
import { compareRevisions } from "./changes.js";

const group = (service, lines, { replicas = 1, pins = {} } = {}) => ({
  name: `shop-${service}@.service`,
  service,
  definition: repin(readDefinition("a.service", `[Container]\nImage=a\n${lines}\n`), pins),
  units: Object.fromEntries(Array.from({ length: replicas }, (_, i) => [i, "launched"])),
  isAutoscaled: false,
});
const kept = (...states) => states.map((groups, i) => ({ revision: i + 4, groups }));
const changes = (before, after) => compareRevisions("shop", kept(before, after)).services;

it("lists the settings that differ, by service", () => {
  const pins = (n) => ({ "image:a": `sha256:${n}`, "secret:db": `${n}-9f2c1a7e` });
  const before = group("web", 'Environment=A=1 "B=x y"\nDNS=1\nDNS=2', { pins: pins(1) });
  const after = group("web", 'Environment="B=x y" A=2\nDNS=2\nDNS=3', {
    replicas: 3,
    pins: pins(2),
  });
  const [same, old, added] = ["db", "old", "new"].map((name) => group(name, ""));
  const all = changes([before, same, old], [after, same, added]);
  expect(all.map(({ service, change }) => `${service} ${change}`)).toEqual([
    ...["new added", "old removed", "web changed"],
  ]);
  expect(all[2].settings).toEqual([
    { key: "DNS", before: ["1"], after: ["3"] },
    { key: "Environment A", before: ["1"], after: ["2"] },
    { key: "Image digest", before: ["sha256:1"], after: ["sha256:2"] },
    { key: "Replicas", before: ["1"], after: ["3"] },
    { key: "Version of secret db", before: ["1"], after: ["2"] },
  ]);
});

it.each([
  "Environment=DB_PASSWORD=VALUE",
  'Environment="apiKey=a VALUE"',
  "Environment=DB=postgres://app:VALUE@db/shop",
  "Environment=DB=redis://:a@VALUE@cache",
  'Environment="DB=Host=db;Password=VALUE"',
  "Label=proxy.basicauth.users=VALUE",
  "Exec=redis-server --requirepass VALUE",
  "Exec=run --api-token='a VALUE'",
  "[X-Flotilla]\nSecret=compose.shop.env.web.VALUE,type=variables",
  "[Service]\nSetCredential=name:VALUE",
])("reports a change of %s without its value", (line) => {
  const [a, b] = ["hunter1", "hunter2"].map((value) => [
    group("web", line.replace("VALUE", value)),
  ]);
  const [{ settings }] = changes(a, b);
  expect(settings).toHaveLength(1);
  expect(JSON.stringify([settings, changes([], b)])).not.toContain("hunter");
});

it("tells a reader which settings differ, with only the values that it sees in a file", () => {
  const [before, after] = ["1", "2"].map((n) => [
    group(
      "web",
      `Exec=run m4rker${n}\nEnvironment=A=m4rker${n} m4rker\nm4rker${n}==\nShmSize=${n}`,
    ),
  ]);
  const { services } = compareRevisions("shop", kept(before, after), { isForReader: true });
  expect(services[0].settings).toEqual([
    { key: "Environment A", before: ["[hidden]"], after: ["[hidden]"] },
    { key: "Exec", before: ["[hidden]"], after: ["[hidden]"] },
    { key: "ShmSize", before: ["1"], after: ["2"] },
  ]);
});

it("compares the oldest revision with nothing, and refuses one that is not kept", () => {
  const all = kept([group("web", "")], []);
  expect(compareRevisions("shop", all, { to: 4 })).toMatchObject({ from: 0, to: 4 });
  expect(() => compareRevisions("shop", all, { from: 3 })).toThrow(
    "project shop has no revision 3",
  );
});
