import { describe, expect, it } from "vitest";
import { plan, Scheduler } from "./index.js";

const placesOf = ({ actions }) => actions.map(({ machine }) => machine).sort();

describe("groups", () => {
  const machines = ["a1", "a2", "a3", "b1", "c1"].map((id) => ({ id, metadata: { zone: id[0] } }));
  const jobs = (names, more = {}) => names.map((name) => ({ name, spread: ["zone"], ...more }));

  it("spreads jobs with plain names that share a group", () => {
    const result = plan({ machines, units: jobs(["db-1", "db-2", "db-3"], { group: "db" }) });
    expect(placesOf(result)).toEqual(["a1", "b1", "c1"]);
    expect(result.warnings).toBeUndefined();
  });

  it("prefers the group to the template", () => {
    const units = [...jobs(["db@1"], { group: "x" }), ...jobs(["db@2"], { group: "y" })];
    expect(placesOf(plan({ machines, units }))).toEqual(["a1", "a2"]);
  });

  it("warns of a job that has nothing to be spread with", () => {
    expect(plan({ machines, units: jobs(["db-1", "web@1"]) }).warnings).toEqual([
      "spread has no effect on db-1: give it and its replicas the same group",
    ]);
  });
});

describe("machine IDs that share eight characters", () => {
  const machines = [{ id: "worker-1" }, { id: "worker-10" }];
  const both = (rules) => ["a", "b"].map((name) => ({ name, ...rules }));

  it.each([
    { machine: "worker-1" },
    { fleet: { machineId: "worker-1" } },
    { tie: { machine: "worker-1", reason: "data" } },
  ])("are told apart by %j", (rules) => {
    const units = both(rules);
    expect(placesOf(plan({ machines, units }))).toEqual(["worker-1", "worker-1"]);
    const placements = new Map([["a", "worker-10"]]);
    expect(plan({ machines: [machines[1]], units, placements }).waiting).toEqual(["a", "b"]);
  });

  const longer = [{ id: "deadbeef01" }, { id: "deadbeef02" }];
  const units = both({ fleet: { machineId: "deadbeef" } });

  it("all match fleet's short ID, with a warning", () => {
    const result = plan({ machines: longer, units });
    expect(placesOf(result)).toEqual(["deadbeef01", "deadbeef02"]);
    expect(result.warnings).toEqual([expect.stringContaining("deadbeef matches 2 machines")]);
  });

  it("do not match while a machine has exactly that ID", () => {
    const scheduler = Scheduler.of({ machines: longer, units });
    scheduler.applyActions(scheduler.plan().actions);
    scheduler.apply({ machines: new Map([["deadbeef", { id: "deadbeef" }]]) });
    const scheduled = scheduler.plan().actions.filter(({ type }) => type === "schedule");
    expect(scheduled.map(({ machine }) => machine)).toEqual(["deadbeef", "deadbeef"]);

    scheduler.apply({ machines: new Map([["deadbeef", undefined]]) });
    expect(scheduler.plan().actions).toEqual([]);
  });
});

it.each([
  [{ units: [{ name: "a" }, { name: "a" }] }, "two jobs are named a"],
  [{ units: [{ name: "a", requests: { memory: "4G" } }] }, "requests.memory of job a"],
  [{ units: [{ name: "a", spread: "zone" }] }, 'write ["zone"]'],
  [{ units: [{ name: "a", fleet: { conflicts: "b*" } }] }, 'write ["b*"]'],
  [{ machines: [{ id: "n1", capacity: { memory: "4G" } }] }, "capacity.memory of machine n1"],
  [{ strategy: "binpack" }, "unknown strategy binpack"],
])("refuses %j", (state, message) => {
  expect(() => plan({ machines: [], units: [], ...state })).toThrow(message);
});

describe("a job in a loosely written state", () => {
  const id = "0123456789abcdef0123456789abcdef";
  const machines = [{ id: "0" }, { id, metadata: new Map([["os", "linux"]]) }];

  it.each([
    [{ tie: { machine: "01234567", reason: "data" } }, id],
    [{ fleet: { machineMetadata: new Map([["os", ["linux"]]]) } }, id],
    [{ machine: null }, "0"],
  ])("is placed with %j", (rules, machine) => {
    const units = [{ name: "a", ...rules }];
    expect(placesOf(plan({ machines, units, strategy: "" }))).toEqual([machine]);
  });
});

it("changes nothing if it refuses a change", () => {
  const scheduler = Scheduler.of({ machines: [], units: [{ name: "a" }] });
  const machines = new Map([["n1", { id: "n1" }]]);
  const units = new Map([["b", { name: "c" }]]);
  expect(() => scheduler.apply({ machines, units })).toThrow("job c has the key b");
  expect(scheduler.plan()).toEqual({ actions: [], waiting: ["a"] });
});

it("notices a job or machine that was modified and applied again", () => {
  const [machine, job] = [{ id: "n1", metadata: {} }, { name: "a" }];
  const scheduler = Scheduler.of({ machines: [machine], units: [job] });
  job.desired = "inactive";
  scheduler.apply({ units: new Map([["a", job]]) });
  expect(scheduler.plan()).toEqual({ actions: [], waiting: [] });
  [job.desired, machine.availability] = ["launched", "cordoned"];
  scheduler.apply({ machines: new Map([["n1", machine]]), units: new Map([["a", job]]) });
  expect(scheduler.plan()).toEqual({ actions: [], waiting: ["a"] });
});
