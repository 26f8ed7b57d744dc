import { setImmediate } from "node:timers/promises";
import { pino } from "pino";
import { expect, it } from "vitest";
import { backgroundTask, reportingTo } from "./background-task.js";
import { Attempts } from "./engine/attempts.js";
import { PassLoop } from "./pass-loop.js";
import { TaskFailures } from "./task-failures.js";

const [SECOND, HOUR] = [1_000, 3_600_000];

function start() {
  const clock = { ms: 0 };
  const lines = [];
  const failures = new TaskFailures(() => clock.ms);
  const root = pino({}, { write: (line) => lines.push(JSON.parse(line)) });
  const log = reportingTo(failures, root).child({ part: "feature" });
  function fail(times, everyMs, task = "prune") {
    for (let count = 0; count < times; count++) {
      clock.ms += everyMs;
      backgroundTask(log, task).failed(new Error("EIO"));
    }
  }
  return { clock, lines, log, fail, findings: (leads = true) => failures.findings("m1", leads) };
}

it("reports a task only once its failures both repeat and last", () => {
  const { fail, findings } = start();
  fail(2, HOUR, "rare");
  fail(30, SECOND);
  expect(findings()).toEqual([]);

  fail(1, SECOND);
  const what = "flotillad keeps failing to prune: EIO";
  expect(findings()).toMatchObject([{ code: "task-failing", where: "m1", what }]);
});

it("logs an unchanged error once a minute", () => {
  const { fail, lines } = start();
  fail(100, SECOND);
  expect(lines).toMatchObject(Array(2).fill({ msg: "cannot prune", reason: "EIO" }));
});

it("keeps a finding between rare attempts, and drops it once they have stopped", () => {
  const { clock, fail, findings } = start();
  fail(3, HOUR);
  clock.ms += 2 * HOUR;
  expect(findings()).toHaveLength(1);
  clock.ms += 2 * HOUR;
  expect(findings()).toEqual([]);
});

it("reports a loop until a pass succeeds", async () => {
  const { clock, log, findings } = start();
  const outcomes = [false, false, false, true, false];
  const pass = () => (outcomes.shift() ? Promise.resolve() : Promise.reject(new Error("EIO")));
  await using loop = new PassLoop({ task: "prune", pass, intervalMs: HOUR, log });

  const counts = [];
  while (outcomes.length > 0) {
    clock.ms += 20 * SECOND;
    loop.wake();
    await setImmediate();
    counts.push(findings().length);
  }
  expect(counts).toEqual([0, 0, 1, 0, 0]);
});

it("reports a controller's item while it exists and this machine leads", async () => {
  const { clock, log, findings } = start();
  const attempts = new Attempts("roll out", log, () => clock.ms);
  const refuse = () => Promise.reject(new Error("refused"));
  for (; clock.ms <= 40 * SECOND; clock.ms += SECOND) await attempts.each(["web"], refuse);

  expect(findings()).toMatchObject([{ code: "controller-failing", key: "roll out web" }]);
  expect(findings(false)).toEqual([]);
  await attempts.each([], refuse);
  expect(findings()).toEqual([]);
});
