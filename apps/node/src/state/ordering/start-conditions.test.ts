import { expect, it } from "vitest";
import { parseUnit } from "../units/unit-models.js";
import { unmetConditions } from "./start-conditions.js";

const HEALTHY = { active: "active", health: "healthy" };
const STARTING = { active: "active", health: "starting" };
const FAILED = { active: "failed", ended: "h" };
const FINISHED = { finished: true };
const NOWHERE = undefined;

/** Each state belongs to one launched instance of db@.service, and has revision 10. */
function isMet(condition: string, states: readonly (object | undefined)[], since = 0): boolean {
  const records = { units: new Map(), desired: new Map(), states: new Map(), finished: new Map() };
  const view = { ...records, isUnreadable: () => false };
  for (const [i, value] of states.entries()) {
    const name = `db@${i}.service`;
    view.units.set(name, { value: { hash: "h" } });
    view.desired.set(name, { value: { state: "launched" } });
    if (value === FINISHED) view.finished.set(name, { value: { launch: "h" } });
    else if (value) view.states.set(name, new Map([["m", { value, modRevision: 10 }]]));
  }
  const content = `[Service]\nExecStart=/bin/true\n[X-Flotilla]\nWaitFor=db@.container ${condition}\n`;
  return unmetConditions(parseUnit("web.service", content).model, view, () => since).length === 0;
}

it.each([
  ["started", [NOWHERE], false],
  ["started", [{ active: "activating", sub: "preparing", mainPid: 0 }], false],
  ["started", [STARTING], true],
  ["started", [FAILED], true],
  ["healthy", [STARTING], false],
  ["healthy", [FAILED, HEALTHY], true],
  ["healthy", [], false],
  ["healthy optional", [], true],
  ["healthy optional", [FAILED], true],
  ["healthy optional", [STARTING], false],
  ["completed", [FINISHED, FAILED], false],
  ["completed", [FINISHED, FINISHED], true],
  ["completed", [], false],
])("WaitFor=… %s with %j: %s", (condition, states, expected) => {
  expect(isMet(condition, states)).toBe(expected);
});

it("disregards states from before a power loss, but not a job's recorded success", () => {
  expect(isMet("healthy", [HEALTHY], 11)).toBe(false);
  expect(isMet("completed", [FINISHED], 11)).toBe(true);
});

it("refuses an unknown condition", () => {
  const content = "[Service]\nExecStart=/bin/true\n[X-Flotilla]\nWaitFor=db.service ready\n";
  expect(parseUnit("web.service", content).diagnostics).toMatchObject([{ severity: "error" }]);
});
