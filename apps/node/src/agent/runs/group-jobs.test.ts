import { expect, it, vi } from "vitest";
import { parseUnit } from "../../state/units/unit-models.js";
import { GroupJobs } from "./group-jobs.js";
import { RunLog } from "./run-log.js";

const JOB = "[Service]\nType=oneshot\nExecStart=/bin/true\n";
const SERVER = "[Service]\nExecStart=/bin/sleep 1000\n";
const SUCCESS = { active: "inactive", result: "success", hasFinished: true, exitCode: 0 };
const FAILURE = { active: "failed", result: "exit-code", hasFinished: true, exitCode: 1 };

/** A machine with a job, an app that requires it and a front that wants the app. All have the launch `one`. */
function machine(job = `${JOB}[X-Fleet]\nMachineOf=app.service\n`) {
  const texts = {
    "job.service": job,
    "app.service": `[Unit]\nRequires=job.service\n${SERVER}`,
    "front.service": `[Unit]\nWants=app.service\n${SERVER}`,
    "other.service": SERVER,
  };
  const names = Object.keys(texts);
  const parsed = (name: string) => parseUnit(name, texts[name]);
  const loaded = { hash: "first", launch: "first/one", started: undefined };
  const runLog = new RunLog({}, {});
  vi.spyOn(runLog, "save").mockReturnValue();
  const desired = new Map();
  const listeners = [];
  const context = {
    runLog,
    view: { desired, finished: new Map(), units: new Map(), machines: new Map() },
    supervisor: {
      list: () => names.map((name) => ({ name, active: "inactive" })),
      onChange: (listener) => listeners.push(listener),
    },
    files: { loaded: parsed, wanted: parsed, startedBy: () => [] },
    loadedUnit: () => loaded,
  };
  const jobs = new GroupJobs(context as never, () => undefined);
  const report = (status: object) => listeners[0]({ name: "job.service", ...status });
  function run(end?: object) {
    jobs.beforeStart("job.service");
    report({ active: "activating" });
    if (end) report(end);
  }
  const skippers = (launch = "first/one") =>
    names.filter((name) => jobs.resumption(name, launch).skip.includes("job.service"));
  const results = () => names.map((name) => jobs.resumption(name, "first/one").result ?? "starts");
  const reboot = () => new GroupJobs(context as never, () => undefined).observeAll();
  return { loaded, desired, jobs, report, run, reboot, skippers, results };
}

const STARTERS = ["job.service", "app.service", "front.service"];

it("keeps a job completed for the launches that start it, until its file changes", () => {
  const { loaded, run, skippers } = machine();
  run(SUCCESS);
  expect(skippers()).toEqual(["job.service", "app.service", "front.service"]);
  expect(skippers("first/two")).toEqual([]);

  loaded.hash = "second";
  expect(skippers()).toEqual([]);
});

it.each([
  ["has failed", FAILURE],
  ["was interrupted by a reboot", undefined],
])("repeats no job that %s, and keeps the units that require it down", (_what, end) => {
  const { jobs, run, reboot, skippers, results } = machine();
  run(end);
  reboot();
  expect(skippers()).toEqual(STARTERS);
  expect(results()).toEqual(["failed", "dependency", "starts", "starts"]);
  expect(jobs.resumption("front.service", "first/one").skip).toContain("app.service");
});

it("does not count a reset that looks like a success", () => {
  const { report, run, results } = machine();
  run(FAILURE);
  report(SUCCESS);
  expect(results()[1]).toBe("dependency");
});

it("tries a job again if it was stopped, or has a restart policy", () => {
  const stopped = machine();
  stopped.run({ active: "inactive" });
  const retried = machine(`${JOB}Restart=on-failure\n[X-Fleet]\nMachineOf=app.service\n`);
  retried.run(FAILURE);
  expect([stopped.skippers(), retried.skippers()]).toEqual([[], []]);
});

it("lets the dependants of a job resume although a later run of it has failed", () => {
  const { run, results } = machine();
  run(SUCCESS);
  run(FAILURE);
  expect(results()).toEqual(["failed", "starts", "starts", "starts"]);
});

it("lets a unit resume that has started without waiting for its job", () => {
  const { loaded, jobs, run, reboot, skippers, results } = machine();
  run();
  loaded.started = "done";
  jobs.loaded("app.service");
  reboot();
  expect([skippers(), results()[1]]).toEqual([STARTERS, "starts"]);
});

it("takes a unit with RemainAfterExit= for a service", () => {
  const { run, skippers } = machine(`${JOB}RemainAfterExit=yes\n`);
  run(SUCCESS);
  expect(skippers()).toEqual([]);
});

it.each([
  ["counts", "MachineOf=app.service", ["app.service"]],
  ["does not count", "Global=true", []],
])("%s a run on another machine for a job with %s", (_verb, rule, expected) => {
  const { desired, run, skippers } = machine(`${JOB}[X-Fleet]\n${rule}\n`);
  const lastRun = { launch: "first/one", jobs: { "job.service": { hash: "first" } } };
  desired.set("app.service", { value: { state: "launched", run: "one", lastRun } });
  expect(skippers()).toEqual(expected);

  run(SUCCESS);
  expect(skippers()).toEqual(["job.service", "app.service", "front.service"]);
});
