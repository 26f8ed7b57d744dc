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
  [false, []],
])("converts %j", async (value, expected) => {
  const { content } = (await convert(file(value))).of("web");
  expect(parseUnitFile(content).values("X-Compose", "AutoUpdate")).toEqual(expected);
});

it("needs no health check to notify", async () => {
  expect((await convert(file("notify", "image: nginx"))).of("web").content).toContain("AutoUpdate");
});

it.each([
  [true, CHECKED, "is not a valid schedule"],
  [["daily"], CHECKED, "is not a valid schedule"],
  ["daily", "image: nginx", "without a health check"],
  ["daily", "image: nginx, healthcheck: { test: [NONE] }", "without a health check"],
  ["notify", "image: localhost/app", "not a tag in a registry"],
  ["notify", `image: 'nginx@sha256:${"1".repeat(64)}'`, "not a tag in a registry"],
])("refuses %j with %s", async (value, keys, cause) => {
  await expect(convert(file(value, keys))).rejects.toThrow(cause);
});
