import { expect, it } from "vitest";
import { launchOf } from "./launch.js";
import { recentCrashesOf } from "./recent-crashes.js";

const LAUNCHED = {
  units: new Map([["web", { value: { hash: "h" } }]]),
  desired: new Map([["web", { value: { state: "launched" } }]]),
  failures: new Map(),
};

it("counts the leader's retries, until the unit is healthy", () => {
  const crashes = (health, launch = launchOf(LAUNCHED, "web")) => {
    const failures = new Map([["web", { value: { launch, count: 2 } }]]);
    return recentCrashesOf({ ...LAUNCHED, failures }, "web", { active: "active", health }, 0);
  };
  expect(crashes("starting")).toBe(2);
  expect(crashes("healthy")).toBeUndefined();
  expect(crashes("starting", "an earlier launch")).toBeUndefined();
});

it("keeps a loop through the stop between two runs, but not after its end", () => {
  const state = { active: "inactive", changedAt: 0, crashes: { count: 3, settleMs: 44_000 } };
  const stopped = { ...LAUNCHED, desired: new Map([["web", { value: { state: "loaded" } }]]) };
  expect(recentCrashesOf(LAUNCHED, "web", state, 100)).toBe(3);
  expect(recentCrashesOf(LAUNCHED, "web", state, 10_000)).toBeUndefined();
  expect(recentCrashesOf(LAUNCHED, "web", { ...state, run: { exit: {} } }, 100)).toBeUndefined();
  expect(recentCrashesOf(stopped, "web", state, 100)).toBeUndefined();
});
