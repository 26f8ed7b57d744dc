import { expect, it } from "vitest";
import { awaitContainers } from "./await-containers.js";
import { StepMemory } from "./step-run.js";

const STARTING = { readiness: "starting" };
const failed = (cause: string, more = {}) => ({ readiness: "failed", problem: { cause, ...more } });
const paused = (run: number, verdict: object) => ({
  status: "restarting",
  state: { sub: "auto-restart", mainPid: 0, restarts: run, startedAt: run, ...verdict },
});
const running = (run: number, verdict: object) => ({
  status: "running",
  state: { active: "active", mainPid: run + 1, restarts: run, startedAt: run, ...verdict },
});

/** A step that waits for one container. `look` shows it a report at a time, and returns the outcome. */
function waiting(until: string, more = {}) {
  const name = "shop-web@1.service";
  const unit = {
    name,
    service: "web",
    shown: "web-1",
    model: { service: {}, unit: {} },
    containers: [],
  };
  const run = {
    project: "shop",
    task: { deadlineMs: 300_000 },
    memory: new StepMemory(0),
    reader: { unit: () => unit },
    origin: { deployment: "shop/1" },
    view: {
      units: new Map(),
      states: new Map(),
      desired: new Map(),
      schedule: new Map(),
      records: { deployment: new Map() },
    },
  };
  const look = (report: object, nowMs = 0) => {
    unit.containers = [{ machine: "m1", ...report }];
    return awaitContainers({ type: "await", until, units: [name], ...more }, { ...run, nowMs });
  };
  const words = (report: object, nowMs = 0) => {
    const { type, failure } = look(report, nowMs);
    return failure?.message.replace("cannot start web: web-1 ", "") ?? type;
  };
  return { unit, run, look, words };
}

it("is ready as soon as the machine says so, whatever its clock", () => {
  const { words } = waiting("ready");
  expect(words(running(3, { readiness: "serving", changedAt: 0 }), 100_000)).toBe("wait");
  expect(words(running(3, { readiness: "stable", changedAt: 1e15 }), 100_000)).toBe("next");
});

it.each([
  ["cannot-run", "cannot run its command"],
  ["crash-loop", "keeps exiting"],
])("gives a container with the problem %s one more run", (cause, reason) => {
  const { words } = waiting("ready");
  expect(words(paused(5, failed(cause)))).toBe("wait");
  expect(words(running(6, failed(cause)))).toBe("wait");
  expect(words(paused(6, failed(cause)))).toBe(reason);
});

it("gives a crash loop a minute to settle", () => {
  const looping = running(5, failed("crash-loop", { serves: true }));
  const { words } = waiting("ready");
  expect([0, 60_000, 60_001].map((ms) => words(looping, ms))).toEqual([
    "wait",
    "wait",
    "keeps exiting",
  ]);
});

it("fails if the machine cannot load the file", () => {
  const report = { status: "pending", state: failed("unloadable", { reason: "it is too large" }) };
  expect(waiting("ready").words(report)).toBe("cannot be loaded: it is too large");
});

it.each([
  [STARTING, "next"],
  [{ ...STARTING, notExecuted: true }, "wait"],
  [failed("cannot-run"), "cannot run its command"],
])("takes a restart with %j for a start only if the program ran", (verdict, expected) => {
  expect(waiting("started").words(paused(0, verdict))).toBe(expected);
});

it.each([
  ["the step's delay", { monitorMs: 5_000 }, running(0, { readiness: "stable" }), 5_000],
  ["a start on 0.7.0", {}, running(0, {}), 1_000],
  ["a restart on 0.7.0", {}, running(1, {}), 10_000],
])("times %s itself", (_what, more, report, ms) => {
  const { words } = waiting("ready", more);
  expect([0, ms - 1, ms].map((nowMs) => words(report, nowMs))).toEqual(["wait", "wait", "next"]);
});

it.each([
  [{ action: "up" }, undefined, "to wait longer, raise --wait-timeout of up"],
  [{ action: "up" }, true, "to wait longer, raise --deadline of deploy"],
  [{ action: "up", updates: [] }, undefined, "see flotilla compose -p shop ps"],
  [{ action: "start" }, undefined, "see flotilla compose -p shop ps"],
  [{ action: "restart" }, undefined, "see flotilla compose -p shop ps"],
  [{ action: "rollback" }, true, "see flotilla compose -p shop ps"],
])("advises a longer time limit only for an up: %j", (value, folder, advice) => {
  const { unit, run, look } = waiting("ready");
  unit.folder = folder;
  run.view.records.deployment.set("shop/1", { value });

  expect(look(paused(0, STARTING), 300_001).failure).toMatchObject({
    code: "timeout",
    hint: `Flotilla keeps trying; ${advice}`,
  });
});
