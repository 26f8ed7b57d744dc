import { expect, it } from "vitest";
import { decodeRun, encodeCompletion, encodeRun } from "./stored-run.js";

const LAUNCHED = { state: "launched", run: "r" };
const REQUEST = { id: "r", cause: "deploy", once: false, requestedAt: 1 };
const START = { hash: "h", machine: "m", startedAt: 2 };
const SUCCESS = { result: "succeeded", exitCode: 0, endedAt: 3 };
const decode = (fields: object, finished?: object, hash = "h") =>
  decodeRun({ desired: { ...LAUNCHED, ...fields }, finished, hash });

it.each([
  { inputs: { files: "digest" } },
  { cause: "resume" },
  { cause: "direct" },
  { ...START, endsWithMachine: true, jobs: { "a.service": { hash: "a" } } },
  { ...START, outcome: { result: "interrupted", exitCode: 255 } },
  { ...START, outcome: SUCCESS },
  { ...START, outcome: { ...SUCCESS, as: "container" } },
  { ...START, outcome: { ...SUCCESS, as: "job" }, inputs: { files: "digest", volumes: {} } },
  { ...START, once: true, timer: "a.timer", outcome: { ...SUCCESS, as: "container" } },
])("reads back a run with %j", (fields) => {
  const run = { ...REQUEST, ...fields };
  expect(decode(encodeRun(LAUNCHED, run, "h"), encodeCompletion(run))).toEqual(run);
});

it.each([
  [{ exited: "h/r" }, { outcome: { result: "succeeded", as: "container" } }],
  [{ timed: { run: "r", timer: "a.timer" } }, { cause: "timer", once: true }],
  [{ lastRun: { launch: "h/r", skipsWaits: true } }, { cause: "direct" }],
  [{ lastRun: { launch: "h/r", exit: { code: 3, failed: true } } }, { outcome: { exitCode: 3 } }],
])("reads %j of 0.7.0", (fields, expected) => {
  expect(decode(fields)).toMatchObject(expected);
});

it("ignores what 0.7.0 has left of an earlier run", () => {
  const earlier = { exited: "h/q", lastRun: { launch: "h/q" }, timed: { run: "q" } };
  const run = decode({ ...earlier, origin: { run: "q", cause: "timer" } }, { launch: "h/q" });
  expect(run).toEqual({ id: "r", cause: "unknown", once: false });
});

it("counts a completion only for its file", () => {
  const finished = { launch: "h/r", machine: "m", at: 3 };
  const failed = { lastRun: { launch: "next/r", exit: { code: 1, failed: true } } };
  expect(decode(failed, finished, "next")).toMatchObject({
    outcome: { result: "failed" },
    hasEarlierResult: true,
  });
  expect(decode(failed, finished, "h").outcome.result).toBe("succeeded");
});

it("shortens the wait of an agent of 0.7.0 as the cause does", () => {
  const lastRunOf = (cause: string) => encodeRun(LAUNCHED, { ...REQUEST, cause }, "h").lastRun;
  expect(lastRunOf("deploy")).toBeUndefined();
  expect(lastRunOf("resume")).toMatchObject({ launch: "h/r" });
  expect(lastRunOf("direct")).toMatchObject({ launch: "h/r", skipsWaits: true });
});
