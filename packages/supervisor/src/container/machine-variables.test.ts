// biome-ignore-all lint/suspicious/noTemplateCurlyInString: it is systemd's syntax, not a template
import { loadUnit, parseUnitFile } from "@flotilla/units";
import { expect, it } from "vitest";
import { containerVariables } from "./variables.js";

it.each([
  ["", undefined],
  ["Environment=ADDRESS=${TEST_MACHINE_IP}:80", "192.0.2.1:80"],
  ["Environment=TEST_MACHINE_IP", "192.0.2.1"],
  ["EnvironmentFile=/etc/environment", "192.0.2.1"],
])("a container gets the machine's variables only on request: %s", async (line, expected) => {
  const file = parseUnitFile(`[Container]\nImage=localhost/a\n${line}\n`);
  const { service, container } = loadUnit("a.service", file).unit ?? {};
  if (!service || !container) throw new Error("not a container unit");
  const machine = { TEST_MACHINE_IP: "192.0.2.1" };
  const { environment } = await containerVariables(service, container, {}, machine);
  expect(environment["ADDRESS"] ?? environment["TEST_MACHINE_IP"]).toBe(expected);
});
