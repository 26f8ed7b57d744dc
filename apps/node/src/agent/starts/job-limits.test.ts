import { expect, it } from "vitest";
import { parseUnit } from "../../state/units/unit-models.js";
import { resetJobLimits } from "./job-limits.js";

const JOB = "[Service]\nType=oneshot\nExecStart=/bin/true";
const FILES = {
  "web.service": "[Unit]\nRequires=db.service\n[Service]\nExecStart=/bin/true",
  "db.service": "[Unit]\nWants=init.service web.service\n[Service]\nExecStart=/bin/true",
  "init.service": JOB,
  "other.service": JOB,
};

/** Returns the units that a start of web.service resets, if all units have this status. */
function resetWith(active: string, result: string): string[] {
  const reset = [];
  const supervisor = { peek: () => ({ active, result }), resetFailed: (name) => reset.push(name) };
  resetJobLimits("web.service", supervisor, (name) => parseUnit(name, FILES[name]).model);
  return reset;
}

it.each([
  ["inactive", "success"],
  ["failed", "start-limit-hit"],
])("resets only the jobs that a start pulls in, if they are %s with %s", (active, result) => {
  expect(resetWith(active, result)).toEqual(["init.service"]);
});

it.each([
  ["has failed", "failed", "exit-code"],
  ["was stopped between two attempts", "inactive", "exit-code"],
  ["is running", "activating", "success"],
])("keeps the result of a job that %s", (_, active, result) => {
  expect(resetWith(active, result)).toEqual([]);
});
