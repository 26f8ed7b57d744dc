import { expect, it } from "vitest";
import { globalUnitsFor, plan, Scheduler } from "./index.js";

const machines = [{ id: "n1", capacity: { cpu: 1000 } }];
const steps = ({ actions }) => actions.map(({ type, unit }) => `${type} ${unit}`);

it("places a job that is only a name and its requests", () => {
  const units = ["a", "b"].map((name) => ({ name, requests: { cpu: 600 } }));
  const result = plan({ machines, units });
  expect([steps(result), result.waiting]).toEqual([["schedule a"], ["b"]]);
});

it("takes single placement rules", () => {
  const units = [
    { name: "a" },
    { name: "b", fleet: { conflicts: ["a"] } },
    { name: "c", fleet: { global: true } },
  ];
  expect(plan({ machines, units }).waiting).toEqual(["b"]);
  expect(globalUnitsFor(machines[0], { machines, units })).toEqual(["c"]);
});

it("preempts a job of the default priority only from 51", () => {
  const scheduler = Scheduler.of({ machines, units: [{ name: "a", requests: { cpu: 600 } }] });
  scheduler.applyActions(scheduler.plan().actions);
  const submit = (priority) => {
    scheduler.apply({ units: new Map([["b", { name: "b", requests: { cpu: 600 }, priority }]]) });
    return steps(scheduler.plan());
  };
  expect(submit(50)).toEqual([]);
  expect(submit(51)).toEqual(["unschedule a", "schedule b"]);
});
