import { execFileSync } from "node:child_process";
import { expect, it } from "vitest";
import { allocatorAssignments, allocatorExports, dropAllocatorVariables } from "./allocator.js";

/** Returns the allocator's variables of a program that a release's script starts in `env`. */
function startedWith(env: Record<string, string>): Record<string, string> {
  const output = execFileSync("/bin/sh", ["-c", `${allocatorExports()}exec env`], { env });
  const pairs = [...String(output).matchAll(/^(MALLOC_\w+)=(.*)$/gm)];
  return Object.fromEntries(pairs.map(([, name, value]) => [name, value]));
}

it("sets the same variables in a script as in a service, and passes none of them on", () => {
  const environment = startedWith({});
  const assignments = Object.entries(environment).map((pair) => pair.join("="));
  expect(assignments.sort()).toEqual(allocatorAssignments().sort());

  dropAllocatorVariables(environment);
  expect(environment).toEqual({});
});

it("keeps the operator's value", () => {
  const environment = startedWith({ MALLOC_MMAP_THRESHOLD_: "65536" });
  dropAllocatorVariables(environment);
  expect(environment).toEqual({ MALLOC_MMAP_THRESHOLD_: "65536" });
});
