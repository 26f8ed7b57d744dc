import { expect, it, vi } from "vitest";
import { parseUnit } from "../../state/unit-models.js";
import { limitResolver } from "./resolver.js";

const FILES = vi.hoisted(() => ({
  "/proc/self/mounts": "cgroup2 /sys/fs/cgroup cgroup2 rw 0 0\n",
  "/sys/fs/cgroup/flotilla/pi/cgroup.controllers": "cpuset cpu io pids\n",
  "/sys/fs/cgroup/flotilla/pc/cgroup.controllers": "cpuset cpu io memory pids\n",
}));
vi.mock("node:fs/promises", async (original) => ({
  ...(await original()),
  readFile: async (path) => FILES[path] ?? "",
}));

it.each([
  ["pi", "MemoryMax=64M", [expect.stringContaining("memory limits have no effect on pi")]],
  ["pi", "MemoryMax=infinity", []],
  ["pi", "", []],
  ["pc", "MemoryMax=64M", []],
])("warns on %s of %j only if it has no effect", async (machine, line, expected) => {
  const { model } = parseUnit("a.service", `[Service]\nExecStart=/bin/true\n${line}\n`);
  const warnings = [];
  await limitResolver(machine, machine)({ model, warn: (text) => warnings.push(text) });
  expect(warnings).toEqual(expected);
});
