import { parseUnitFile } from "@flotilla/units";
import { expect, it } from "vitest";
import { convert } from "./support.js";

const CHECKED = "image: registry.example/app:1, healthcheck: { test: 'true' }";
const file = (value: unknown, keys = CHECKED) =>
  `services:\n  web: { ${keys}, x-flotilla: { auto-update: ${JSON.stringify(value)} } }\n`;

it.each([
  ["Sun 03:00", ["Sun 03:00"]],
  [" Sun  03:00 ", ["Sun 03:00"]],
  ["notify", ["notify daily"]],
  ["Notify Mon 08:00", ["notify Mon 08:00"]],
  [false, [""]],
])("converts %j", async (value, expected) => {
  const { content } = (await convert(file(value))).of("web");
  expect(parseUnitFile(content).values("X-Compose", "AutoUpdate")).toEqual(expected);
});

it.each(["notify", "daily"])("leaves the health check to the image with %s", async (value) => {
  expect((await convert(file(value, "image: nginx"))).of("web").content).toContain("AutoUpdate");
});

it("applies the project's setting to each service that can have it and has none", async () => {
  const conversion = await convert(`x-flotilla: { auto-update: "Sun 03:00" }
services:
  web: { image: nginx }
  db: { image: postgres, x-flotilla: { auto-update: notify } }
  cache: { image: redis, x-flotilla: { auto-update: false } }
  own: { image: localhost/own }
  pinned: { image: 'nginx@sha256:${"1".repeat(64)}' }
`);
  const values = ["web", "db", "cache", "own", "pinned"].map((name) =>
    parseUnitFile(conversion.of(name).content).values("X-Compose", "AutoUpdate"),
  );
  expect(values).toEqual([["Sun 03:00"], ["notify daily"], [""], [], []]);
});

it("refuses an invalid setting of the project", async () => {
  const text = "x-flotilla: { auto-update: often }\nservices: { web: { image: nginx } }";
  await expect(convert(text)).rejects.toThrow("is not a valid schedule");
});

it.each([
  [true, CHECKED, "is not a valid schedule"],
  [["daily"], CHECKED, "is not a valid schedule"],
  ["daily", "image: nginx, healthcheck: { disable: true }", "without a health check"],
  ["daily", "image: nginx, healthcheck: { test: [NONE] }", "without a health check"],
  ["notify", "image: localhost/app", "not a tag in a registry"],
  ["notify", `image: 'nginx@sha256:${"1".repeat(64)}'`, "not a tag in a registry"],
])("refuses %j with %s", async (value, keys, cause) => {
  await expect(convert(file(value, keys))).rejects.toThrow(cause);
});
