import { expect, it } from "vitest";
import { registryKeys } from "../state/keys.js";
import { UnitModels } from "../state/units/unit-models.js";
import { ClusterView } from "../state/view/cluster-view.js";
import { listJobs } from "./run-routes.js";

const keys = registryKeys("/flotilla");
const NOW = Date.UTC(2027, 0, 1, 12);
const SERVER = "[Service]\nExecStart=/bin/true\n";
const JOB = `${SERVER}Type=oneshot\n`;
const timerAt = (time: string) => `[Timer]\nOnCalendar=${time} UTC\nUnit=report.service\n`;
const ofProject = (project: string) => `${JOB}[X-Compose]\nProject=${project}\nService=seed\n`;

const FILES = {
  "web.service": SERVER,
  "report.service": SERVER,
  "late.timer": timerAt("18:00"),
  "early.timer": timerAt("15:00"),
  "everywhere.service": `${JOB}[X-Fleet]\nGlobal=true\n`,
  "shop-seed@.service": ofProject("shop"),
  "shop-seed@1.service": ofProject("shop"),
  "blog-seed@1.service": ofProject("blog"),
};

/** Lists the jobs of a cluster that has `FILES` and these records, by their keys. */
function list(query: object, more: Record<string, object> = {}) {
  const units = Object.entries(FILES).map(([name, content]) => [
    keys.unit(name),
    { content, hash: "h" },
  ]);
  const records = [...units, ...Object.entries(more)];
  const view = new ClusterView({ store: undefined, keys });
  view.showSaved(
    records.map(([key, value]) => ({ key, value, createRevision: 1, modRevision: 1 })),
  );
  return listJobs(query, NOW, { view, models: new UnitModels(), unplacedReason: () => "no room" });
}

it.for([
  [{}, ["blog-seed@1.service", "everywhere.service", "report.service", "shop-seed@1.service"]],
  [{ project: "shop" }, ["shop-seed@1.service"]],
  [{ unit: "shop-seed@.service" }, ["shop-seed@1.service"]],
  [{ unit: "late.timer" }, ["report.service"]],
  [{ unit: "web.service" }, []],
  [{ project: "shop", unit: "blog-seed@1.service" }, []],
])("selects by %j the jobs %j", ([query, units]) => {
  expect(list(query).map(({ unit }) => unit)).toEqual(units);
});

it("gives the earliest time of the timers that are not stopped", () => {
  const timer = (name: string, state: string) => ({
    [keys.desired(name)]: { state, run: "r" },
    [keys.of("timer", name)]: { launch: "h/r", activatedAt: NOW },
  });
  const nextAt = (early: string, late: string) => {
    const timers = { ...timer("early.timer", early), ...timer("late.timer", late) };
    return list({ unit: "report.service" }, timers)[0].nextAt;
  };
  expect(nextAt("launched", "launched")).toBe(Date.UTC(2027, 0, 1, 15));
  expect(nextAt("loaded", "launched")).toBe(Date.UTC(2027, 0, 1, 18));
  expect(nextAt("loaded", "loaded")).toBeUndefined();
});

it("lists the current run before the earlier ones", () => {
  const unit = "shop-seed@1.service";
  const outcome = { result: "failed", exitCode: 3, endedAt: 30 };
  const earlier = { id: "1", cause: "deploy", once: false, machine: "m", startedAt: 20, outcome };
  const [job] = list(
    { unit },
    {
      [keys.desired(unit)]: {
        state: "launched",
        run: "2",
        origin: { run: "2", cause: "rollback", at: 40 },
      },
      [keys.of("pastRuns", unit)]: { runs: [earlier] },
    },
  );
  expect(job.runs).toEqual([
    { cause: "rollback", status: "waiting", reason: "no room", requestedAt: 40 },
    { cause: "deploy", status: "failed", machine: "m", startedAt: 20, endedAt: 30, exitCode: 3 },
  ]);
});

const LAUNCHED = { state: "launched", run: "r" };
const stateOf = (fields: object) => {
  const common = { hash: "h", launched: true, load: "loaded", sub: "dead", mainPid: 0 };
  return { ...common, restarts: 0, changedAt: 9, active: "inactive", ...fields };
};

it("says why a job cannot start", () => {
  const unit = "shop-seed@1.service";
  const launched = { [keys.desired(unit)]: LAUNCHED };
  expect(list({ unit }, launched)[0].runs).toMatchObject([
    { status: "waiting", reason: "no room" },
  ]);

  const problem = { cause: "unprepared", reason: "no such image" };
  const placed = {
    ...launched,
    [keys.schedule(unit)]: { machine: "m1", reason: "" },
    [keys.state(unit, "m1")]: stateOf({ active: "failed", ended: "h/r", problem }),
  };
  expect(list({ unit }, placed)[0].runs).toMatchObject([
    { status: "failed", reason: "no such image" },
  ]);
});

it("gives a global job's run on each machine", () => {
  const unit = "everywhere.service";
  const [{ runs }] = list(
    { unit },
    {
      [keys.desired(unit)]: LAUNCHED,
      [keys.state(unit, "m1")]: stateOf({ ended: "h/r", done: true, startedAt: 4 }),
      [keys.state(unit, "m2")]: stateOf({ active: "activating", startedAt: 5 }),
    },
  );
  expect(runs).toEqual([
    { cause: "unknown", status: "succeeded", machine: "m1", startedAt: 4, endedAt: 9 },
    { cause: "unknown", status: "running", machine: "m2", startedAt: 5 },
  ]);
});
