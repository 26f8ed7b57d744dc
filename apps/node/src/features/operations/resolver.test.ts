import { expect, it, vi } from "vitest";
import * as cgroups from "../../cgroup-controllers.js";
import { parseUnit } from "../../state/units/unit-models.js";
import { limitResolver } from "./resolver.js";

it.each([
  ["pi", "MemoryMax=64M", [expect.stringContaining("memory limits have no effect on pi")]],
  ["pi", "MemoryMax=infinity", []],
  ["pi", "", []],
  ["pc", "MemoryMax=64M", []],
])("warns on %s of %j only if it has no effect", async (machine, line, expected) => {
  vi.spyOn(cgroups, "lacksMemoryController").mockImplementation(async (id) => id === "pi");
  const { model } = parseUnit("a.service", `[Service]\nExecStart=/bin/true\n${line}\n`);
  const warnings = [];
  await limitResolver(machine, machine)({ model, warn: (text) => warnings.push(text) });
  expect(warnings).toEqual(expected);
});
