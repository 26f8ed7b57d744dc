import { expect, it } from "vitest";
import { recentCrashesOf } from "./recent-crashes.js";

const LAUNCHED = {
  units: new Map([["web", { value: { hash: "h" } }]]),
  desired: new Map([["web", { value: { state: "launched" } }]]),
  failures: new Map([["web", { value: { launch: "h", count: 2 } }]]),
};
const CRASHED = { active: "active", sub: "running", crashes: { count: 3, settleMs: 44_000 } };

it("counts the leader's retries, until the machine ends the loop", () => {
  const looping = { active: "active", readiness: "failed", problem: { cause: "crash-loop" } };
  expect(recentCrashesOf(LAUNCHED, "web", looping)).toBe(2);
  expect(recentCrashesOf(LAUNCHED, "web", { active: "active", readiness: "stable" })).toBe(
    undefined,
  );
});

it("counts the crashes that the machine reports, unless the unit is stopped", () => {
  const state = { ...CRASHED, readiness: "serving" };
  const stopped = { ...LAUNCHED, desired: new Map([["web", { value: { state: "loaded" } }]]) };
  expect(recentCrashesOf(LAUNCHED, "web", state)).toBe(3);
  expect(recentCrashesOf(stopped, "web", state)).toBeUndefined();
});

it("counts those of a 0.7.0 machine only during a pause, because it never withdraws them", () => {
  expect(recentCrashesOf(LAUNCHED, "web", CRASHED)).toBeUndefined();
  expect(recentCrashesOf(LAUNCHED, "web", { ...CRASHED, sub: "auto-restart" })).toBe(3);
});
