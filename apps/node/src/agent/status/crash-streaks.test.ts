import { expect, it } from "vitest";
import { launchOf } from "../../state/runs/launch.js";
import { recentCrashesOf } from "../../state/runs/recent-crashes.js";
import { CrashStreaks } from "./crash-streaks.js";

const LAUNCHED = {
  units: new Map([["web", { value: { hash: "h" } }]]),
  desired: new Map([["web", { value: { state: "launched" } }]]),
  failures: new Map(),
};

/** A unit under a restart policy. Times are in seconds. */
function supervised() {
  let state = { hash: "1", restarts: 0 };
  let streaks = new CrashStreaks(() => state);
  let now = 0;
  function report(change) {
    const status = { name: "web", ...state, ...change, stateChangedAt: now };
    state = { ...status, changedAt: now, crashes: streaks.observe(status, status.hash) };
  }
  const start = (change) => report({ active: "active", sub: "running", startedAt: now, ...change });
  start();
  return {
    start,
    exitsAfter(seconds, result = "exit-code") {
      now += seconds * 1_000;
      report({ active: "activating", sub: "auto-restart", result });
      now += 15_000;
      start({ restarts: state.restarts + 1 });
    },
    restartDaemon() {
      streaks = new CrashStreaks(() => state);
    },
    crashesAfter: (seconds) => recentCrashesOf(LAUNCHED, "web", state, now + seconds * 1_000),
  };
}

it.for([
  { what: "one crash", runs: [17], crashes: undefined, settles: 0 },
  { what: "a wait for a database", runs: [0, 0, 0, 0], crashes: 4, settles: 10 },
  { what: "a slow loop", runs: [17, 17, 17], crashes: 3, settles: 44 },
  { what: "an irregular loop", runs: [1, 120, 1], crashes: 3, settles: 250 },
  { what: "the slowest loop", runs: [500, 500], crashes: 2, settles: 600 },
  { what: "a crash each day", runs: [86_400, 86_400, 86_400], crashes: undefined, settles: 0 },
  { what: "a crash long after a loop", runs: [1, 1, 600], crashes: undefined, settles: 0 },
])("judges $what", ({ runs, crashes, settles }) => {
  const unit = supervised();
  for (const seconds of runs) unit.exitsAfter(seconds);
  expect(unit.crashesAfter(settles - 1)).toBe(crashes);
  expect(unit.crashesAfter(settles)).toBeUndefined();
});

it("counts a successful exit only if it comes at once", () => {
  const unit = supervised();
  for (const seconds of [1, 1]) unit.exitsAfter(seconds, "success");
  expect(unit.crashesAfter(0)).toBe(2);
  for (const seconds of [30, 30]) unit.exitsAfter(seconds, "success");
  expect(unit.crashesAfter(0)).toBeUndefined();
});

it.for([{ restarts: 0 }, { hash: "2" }])(
  "outlasts the daemon, but not a start with %j",
  (change) => {
    const unit = supervised();
    for (const seconds of [5, 5]) unit.exitsAfter(seconds);
    unit.restartDaemon();
    unit.exitsAfter(5);
    expect(unit.crashesAfter(0)).toBe(3);
    unit.start(change);
    expect(unit.crashesAfter(0)).toBeUndefined();
  },
);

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
