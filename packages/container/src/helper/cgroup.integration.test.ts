import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";

const HELPER = join(import.meta.dirname, "../../helper");
const MAKE = "make_cgroups(@ARGV)";

function make(...values: readonly string[]): void {
  execFileSync("/usr/bin/perl", ["-I", HELPER, "-MCgroup", "-e", MAKE, ...values]);
}

// Plain directories stand for cgroups.
test.each([
  ["", "+pids"],
  ["7\n", ""],
])("a cgroup with the processes %j passes on %j", (processes, passedOn) => {
  const own = mkdtempSync(join(tmpdir(), "flotilla-cgroup-"));
  onTestFinished(() => rmSync(own, { recursive: true, force: true }));
  const parent = join(own, "n1");
  mkdirSync(parent);
  for (const [directory, procs] of [
    [own, processes],
    [parent, ""],
  ] as const) {
    writeFileSync(join(directory, "cgroup.type"), "domain\n");
    writeFileSync(join(directory, "cgroup.procs"), procs);
    writeFileSync(join(directory, "cgroup.subtree_control"), "");
  }
  const unit = join(parent, "a.service");
  const limit = ["tasksMax", unit, "pids.max", "10", unit];
  make(unit, "", ...limit);
  expect(readFileSync(join(own, "cgroup.subtree_control"), "utf8").trim()).toBe(passedOn);
});

test.each([
  ["100\n", "107"],
  ["max\n", "max"],
])("a cgroup with %j below, and 7, has %s", (other, sum) => {
  const own = mkdtempSync(join(tmpdir(), "flotilla-cgroup-"));
  onTestFinished(() => rmSync(own, { recursive: true, force: true }));
  for (const [name, value] of [
    ["a", other],
    ["b", "7\n"],
  ] as const) {
    mkdirSync(join(own, name));
    writeFileSync(join(own, name, "memory.low"), value);
  }
  writeFileSync(join(own, "memory.low"), "0\n");
  make(join(own, "b"), "", "memoryLowBytes", own, "memory.low", "sum", join(own, "b"));
  expect(readFileSync(join(own, "memory.low"), "utf8")).toBe(sum);
});
