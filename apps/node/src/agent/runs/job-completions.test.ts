import { expect, it } from "vitest";
import { parseUnit } from "../../state/units/unit-models.js";
import { JobCompletions } from "./job-completions.js";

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
  const loaded = { hash: "first", launch: "one" };
  const copies = new Map();
  const listeners = [];
  const context = {
    completionLog: new Map(),
    view: { desired: new Map(), records: { completedJobs: copies } },
    supervisor: {
      list: () => names.map((name) => ({ name })),
      onChange: (listener) => listeners.push(listener),
    },
    files: { loaded: parsed, wanted: parsed, startedBy: () => [] },
    loadedUnit: () => loaded,
  };
  const completions = new JobCompletions(context as never, () => undefined);
  const report = (status: object) => listeners[0]({ name: "job.service", ...status });
  function run(end: object) {
    report({ active: "activating" });
    report(end);
  }
  const skippers = (launch = "one") =>
    names.filter((name) => completions.completedFor(name, launch).includes("job.service"));
  return { loaded, copies, report, run, skippers };
}

it("keeps a job completed for the launches that start it, until its file changes", () => {
  const { loaded, run, skippers } = machine();
  run(SUCCESS);
  expect(skippers()).toEqual(["job.service", "app.service", "front.service"]);
  expect(skippers("two")).toEqual([]);

  loaded.hash = "second";
  expect(skippers()).toEqual([]);
});

it("counts neither a failure, nor a reset that looks like a success", () => {
  const { report, run, skippers } = machine();
  run(FAILURE);
  report(SUCCESS);
  expect(skippers()).toEqual([]);
});

it("lets the dependants of a job resume although a later run of it has failed", () => {
  const { run, skippers } = machine();
  run(SUCCESS);
  run(FAILURE);
  expect(skippers()).toEqual(["app.service", "front.service"]);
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
  const { copies, run, skippers } = machine(`${JOB}[X-Fleet]\n${rule}\n`);
  copies.set("app.service", { value: { launch: "one", jobs: { "job.service": "first" } } });
  expect(skippers()).toEqual(expected);

  run(SUCCESS);
  expect(skippers()).toEqual(["job.service", "app.service", "front.service"]);
});
