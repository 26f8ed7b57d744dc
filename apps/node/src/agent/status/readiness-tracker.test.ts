import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { failureCauseOf, isServing } from "../../state/readiness.js";
import { judgePod } from "./judge-pod.js";
import { ReadinessTracker } from "./readiness-tracker.js";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** The pauses of a Compose service between its first restarts, in seconds. */
const PAUSES = [0.5, 1, 2, 4, 8, 15, 15, 15];

/** A unit on a machine whose agent publishes each change. Times are in seconds. */
function launched({ isRetry = false, name = "web.service", ...given } = {}) {
  const loaded = { hash: "h", launch: "h", started: "done" };
  const facts = { loaded, awaitsPorts: false, gaveUp: false, ...given };
  let status = { name, restarts: 0 };
  let tracker: ReadinessTracker;
  let loops = new Map();

  const publish = () => {
    const judgement = tracker.judge({ ...facts, status });
    unit.state = { ...status, hash: "h", changedAt: status.stateChangedAt, ...judgement };
  };
  const change = (fields) => {
    const { restarts, startedAt } = status;
    status = { name, restarts, startedAt, mainPid: 0, stateChangedAt: Date.now(), ...fields };
    publish();
  };
  const unit = {
    state: undefined,
    change,
    get verdict() {
      return failureCauseOf(unit.state) ?? unit.state.readiness;
    },
    /** Judges it without publishing the result, as the verdict on its pod does. */
    peek: () => tracker.judge({ ...facts, status }),
    set(fields) {
      Object.assign(facts, fields);
      publish();
    },
    wait: (seconds) => vi.advanceTimersByTime(seconds * 1_000),
    start: (restarts = 0) =>
      change({ active: "active", sub: "running", mainPid: 7, startedAt: Date.now(), restarts }),
    exit: (exitCode = 1) =>
      change({ active: "activating", sub: "auto-restart", result: "exit-code", exitCode }),
    crashesAfter(seconds, pause = 0.5) {
      unit.wait(seconds);
      unit.exit();
      unit.wait(pause);
      unit.start(status.restarts + 1);
    },
    restartDaemon() {
      // Only the copy outlasts the old daemon.
      loops = new Map(loops);
      tracker?.forget(name);
      tracker = new ReadinessTracker({
        loops,
        publishedOf: () => unit.state,
        isRetry: () => isRetry,
        onDue: publish,
      });
      if (unit.state) publish();
    },
    reboot(launch = "h") {
      unit.state = undefined;
      unit.restartDaemon();
      loaded.launch = launch;
      unit.start();
    },
  };
  unit.restartDaemon();
  unit.start();
  return unit;
}

/** Expects a verdict to last for exactly so many seconds, and the unit to be stable afterwards. */
function expectStableAfter(unit, seconds, verdict) {
  unit.wait(seconds - 0.01);
  expect(unit.verdict).toBe(verdict);
  unit.wait(0.02);
  expect(unit.verdict).toBe("stable");
}

describe("a start", () => {
  it("serves at once, and is stable after a second without a health check", () => {
    expectStableAfter(launched(), 1, "serving");
    expect(vi.getTimerCount()).toBe(0);
  });

  it("is stable as soon as it passes its check and listens", () => {
    const unit = launched({ health: "starting", awaitsPorts: true });
    unit.set({ health: "healthy" });
    expect(unit.verdict).toBe("starting");
    unit.set({ awaitsPorts: false });
    expect([unit.verdict, vi.getTimerCount()]).toEqual(["stable", 0]);
  });

  it("is published as stable if its pod was judged just before its own timer fired", () => {
    const unit = launched();
    const late = vi.spyOn(performance, "now").mockReturnValue(performance.now() + 1_001);
    expect(unit.peek().readiness).toBe("stable");
    late.mockRestore();
    unit.wait(1);
    expect([unit.verdict, vi.getTimerCount()]).toEqual(["stable", 0]);
  });

  it("is stable at once without a program", () => {
    expect(launched({ name: "web.socket" }).verdict).toBe("stable");
  });

  it("is not judged again by the next daemon, a reload or a clock that is set back", () => {
    const unit = launched();
    unit.wait(5);
    unit.restartDaemon();
    vi.setSystemTime(Date.now() - 3_600_000);
    unit.change({ active: "reloading", sub: "reload", mainPid: 7 });
    expect(unit.verdict).toBe("stable");
  });

  it.for([
    ["completed", { active: "inactive", exitCode: 0, hasFinished: true }],
    ["stopped", { active: "inactive", exitSignal: "SIGTERM" }],
    ["failed", { active: "failed", exitCode: 255 }],
    ["cannot-run", { active: "failed", exitCode: 217 }],
    ["cannot-run", { active: "failed", result: "resources" }],
    ["starting", { active: "failed", exitCode: 217, willRestart: true }],
    ["starting", { active: "inactive", exitCode: 0, willRestart: true }],
  ])("is %s after the end %j", ([verdict, end]) => {
    const unit = launched();
    unit.change({ sub: "dead", ...end });
    expect(unit.verdict).toBe(verdict);
  });

  it("cannot run until an attempt has executed its program", () => {
    const unit = launched();
    unit.exit(203);
    unit.change({ active: "activating", sub: "start", mainPid: 7, isSettingUp: true, restarts: 1 });
    expect(unit.verdict).toBe("cannot-run");
    unit.start(1);
    expect(unit.verdict).toBe("serving");
  });
});

describe("a failed set-up", () => {
  const MOUNT = "cannot mount /mnt/disk at /data: it does not exist";
  const PAUSED = { active: "activating", sub: "auto-restart", result: "exit-code", exitCode: 226 };
  const SETTING_UP = { active: "activating", sub: "start", mainPid: 7, isSettingUp: true };

  /** Fails eight starts, which would be a crash loop. */
  function failedStarts(setUpFailure) {
    const unit = launched();
    for (const [index, pause] of PAUSES.entries()) {
      unit.change({ ...PAUSED, setUpFailure });
      unit.wait(pause);
      unit.change({ ...SETTING_UP, restarts: index + 1, startedAt: Date.now() });
    }
    return unit;
  }

  it.for([MOUNT, "cannot add device /dev/dri: it does not exist"])("reports: %s", (reason) => {
    const unit = failedStarts(reason);
    unit.restartDaemon();
    expect(unit.state.problem).toEqual({ cause: "cannot-run", reason });
  });

  it("does not report an error that may quote the unit", () => {
    expect(failedStarts("invalid value s3cret").state.problem).toEqual({ cause: "cannot-run" });
  });

  it("is no crash, also after the unit has recovered", () => {
    const unit = failedStarts(MOUNT);
    expect(unit.state.crashes).toBeUndefined();
    unit.start(PAUSES.length);
    expect(unit.state.crashes).toBeUndefined();
    expectStableAfter(unit, 10, "serving");
  });

  it("is no crash loop after it has used up the restarts", () => {
    const unit = launched();
    unit.change({ active: "failed", sub: "failed", exitCode: 226, setUpFailure: MOUNT });
    unit.set({ gaveUp: true });
    unit.set({ gaveUp: false });
    unit.start();
    expectStableAfter(unit, 1, "serving");
  });

  it("is distinguished from a program that exits with the same code", () => {
    expect(failedStarts(undefined).state.crashes.count).toBe(PAUSES.length);
  });
});

describe("crashes", () => {
  it("are no failure while a program waits half a minute for its database", () => {
    const unit = launched({ health: "healthy" });
    for (const pause of PAUSES.slice(0, 7)) {
      unit.crashesAfter(0, pause);
      expect(unit.verdict).toBe("serving");
    }
    expectStableAfter(unit, 10, "serving");
    expect(unit.state.crashes).toBeUndefined();
  });

  it.for([
    { runs: [0, 0, 0, 0, 0, 0, 0, 0], settles: 10 },
    { runs: [25, 25, 25], settles: 60 },
    { runs: [500, 500, 500], settles: 600 },
    { runs: [3_600, 3_600, 3_600], settles: 7_210 },
    { runs: [180, 0, 0, 0, 0, 0, 0, 0], settles: 10, thenServes: true },
  ])("after $runs s are a loop for $settles s", ({ runs, settles, thenServes }) => {
    const unit = launched();
    for (const [index, seconds] of runs.entries()) unit.crashesAfter(seconds, PAUSES[index]);
    expect([unit.verdict, isServing(unit.state)]).toEqual(["crash-loop", true]);
    unit.wait(settles - 1);
    expect(unit.verdict).toBe("crash-loop");
    unit.wait(1);
    expect(unit.verdict).toBe(thenServes ? "serving" : "stable");
  });

  it("are no loop if the unit has settled between their bursts", () => {
    const unit = launched();
    for (const seconds of [0, 0, 0, 120, 0, 0, 120, 0, 0]) unit.crashesAfter(seconds);
    expectStableAfter(unit, 60, "serving");
  });

  it("stay a loop under the next daemon", () => {
    const unit = launched();
    for (const seconds of [25, 25, 25]) unit.crashesAfter(seconds);
    unit.wait(20);
    unit.restartDaemon();
    expectStableAfter(unit, 40, "crash-loop");
  });

  it("stay a loop after a reboot, until it has settled once", () => {
    const unit = launched();
    for (const seconds of [25, 25, 25]) unit.crashesAfter(seconds);
    unit.reboot();
    unit.crashesAfter(25);
    expectStableAfter(unit, 60, "crash-loop");
    unit.crashesAfter(100);
    expect(unit.verdict).toBe("serving");
    unit.reboot();
    expectStableAfter(unit, 1, "serving");
  });

  it("are no loop after a reboot once a run has ended cleanly", () => {
    const unit = launched();
    for (const seconds of [25, 25, 25]) unit.crashesAfter(seconds);
    unit.reboot();
    unit.wait(30);
    unit.change({ active: "activating", sub: "auto-restart", result: "success", exitCode: 0 });
    unit.start(1);
    expect(unit.verdict).toBe("serving");
  });

  it("are no loop of the next launch after a reboot", () => {
    const unit = launched();
    for (const seconds of [25, 25, 25]) unit.crashesAfter(seconds);
    unit.reboot("h/next");
    expectStableAfter(unit, 1, "serving");
  });

  it("stay a loop through a retry on the same machine", () => {
    const unit = launched();
    unit.change({ active: "failed", sub: "failed", exitCode: 1 });
    unit.set({ gaveUp: true });
    expect([unit.verdict, isServing(unit.state)]).toEqual(["crash-loop", false]);
    unit.set({ gaveUp: false });
    unit.start();
    expectStableAfter(unit, 10, "crash-loop");
  });

  it("stay a loop through a retry by the leader, but not once that has settled", () => {
    const unit = launched({ isRetry: true });
    expectStableAfter(unit, 10, "crash-loop");
    unit.restartDaemon();
    unit.crashesAfter(30);
    expect(unit.verdict).toBe("serving");
  });
});

describe("a pod", () => {
  const UNHEALTHY = { readiness: "failed", problem: { cause: "unhealthy" } };
  const STABLE = { readiness: "stable" };
  const db = { name: "db", readiness: "starting", isOver: false };
  const app = { name: "app", readiness: "failed", problem: { cause: "failed" }, isOver: true };

  it("has failed only once no container runs or is going to", () => {
    expect(judgePod(UNHEALTHY, [db, app]).problem).toEqual({ cause: "unhealthy", unit: "app" });
    const ended = { ...db, readiness: "completed", isOver: true };
    expect(judgePod(UNHEALTHY, [ended, app]).problem).toEqual({ cause: "failed", unit: "app" });
  });

  it("is stable once all its containers are", () => {
    expect(judgePod(STABLE, [{ ...db, readiness: "serving" }])).toEqual({ readiness: "serving" });
    expect(judgePod(STABLE, [{ ...db, readiness: "stable" }])).toEqual(STABLE);
  });

  it("is in the crash loop of a container, and serves between the crashes", () => {
    const looping = { ...app, problem: { cause: "crash-loop", serves: true }, isOver: false };
    const verdict = judgePod(STABLE, [looping]);
    expect(verdict.problem).toEqual({ cause: "crash-loop", unit: "app", serves: true });
  });
});

it("reports a recovery from the first exit until the unit is stable", () => {
  const unit = launched();
  unit.start();
  const recoveries = [unit.state.recovery];
  for (const pause of PAUSES.slice(0, 4)) {
    unit.crashesAfter(0.1, pause);
    recoveries.push(unit.state.recovery);
  }
  unit.wait(60);
  recoveries.push(unit.state.recovery);
  expect(recoveries).toEqual([undefined, "begun", "begun", "begun", "repeated", undefined]);
});

it("fails a unit that lacks a required one for 4 s, although its start is repeated", () => {
  const refused = { hash: "h", launch: undefined, started: "missing" };
  const unit = launched({ loaded: refused });
  unit.change({ active: "inactive", sub: "dead" });
  unit.wait(3);
  unit.set({ loaded: { hash: "h", launch: "h" } });
  unit.set({ loaded: refused });
  expect(unit.verdict).toBe("starting");
  unit.wait(1);
  expect(unit.verdict).toBe("missing-unit");
});

it("fails a unit that cannot be unloaded, even if it is still up", () => {
  const unit = launched({ obstacle: { cause: "cannot-unload", reason: "it is busy" } });
  unit.start();
  expect(unit.state.problem).toEqual({ cause: "cannot-unload", reason: "it is busy" });
});
