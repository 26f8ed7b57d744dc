import type { ClusterState, Machine, UnitJob } from "@flotilla/scheduler";
import { expect, it } from "vitest";
import { jobFrom } from "../../state/placement/cluster-state.js";
import { parseUnit } from "../../state/units/unit-models.js";
import { dryRun } from "./dry-run.js";

const machine = (id: string, availability: Machine["availability"] = "active"): Machine => ({
  id,
  metadata: {},
  availability,
});

function job(name: string, options = ""): UnitJob {
  const content = `[Service]\nExecStart=/x\n[X-Fleet]\n${options}\n`;
  return jobFrom(name, "launched", parseUnit(name, content))!;
}

const state = (units: readonly UnitJob[], placements: Record<string, string>): ClusterState => ({
  machines: [machine("m1"), machine("m2")],
  units,
  placements: new Map(Object.entries(placements)),
});

it("reports only the moves caused by the changes", () => {
  const cluster = state([job("a.service"), job("late.service")], { "a.service": "m1" });
  const units = new Map([["b.service", job("b.service")]]);
  expect(dryRun(cluster, { units })).toMatchObject({
    moves: [{ unit: "b.service", to: "m1" }],
    waiting: [],
  });
});

it("moves units off a drained machine, except those pinned to it", () => {
  const units = [job("a.service"), job("b.service", "MachineID=m1"), job("c.service")];
  const cluster = state(units, { "a.service": "m1", "b.service": "m1", "c.service": "m2" });
  const { moves } = dryRun(cluster, { machines: new Map([["m1", machine("m1", "draining")]]) });
  expect(moves).toEqual([
    { unit: "a.service", from: "m1", to: "m2", reason: "the machine is drained" },
  ]);
});

it("places a waiting unit where a destroyed unit ran", () => {
  const units = ["a", "b", "c"].map((name) => job(`${name}@1.service`, "Conflicts=*@1.service"));
  const cluster = state(units, { "a@1.service": "m1", "b@1.service": "m2" });
  const gone = new Map([["a@1.service", undefined]]);
  const { moves, waiting } = dryRun(cluster, { units: gone, placements: gone });
  expect(moves).toMatchObject([
    { unit: "a@1.service", from: "m1", reason: "it is destroyed" },
    { unit: "c@1.service", to: "m1" },
  ]);
  expect(waiting).toEqual([]);
});

it("reports unschedulable units, and where global units would run", () => {
  const cluster = state([], {});
  const units = new Map([
    ["a.service", job("a.service", "MachineID=m9")],
    ["g.service", job("g.service", "Global=true")],
  ]);
  const { moves, waiting } = dryRun(cluster, { units });
  expect(moves.map(({ unit, to }) => `${unit} ${to}`)).toEqual(["g.service m1", "g.service m2"]);
  expect(waiting).toMatchObject([{ unit: "a.service" }]);
  expect(waiting[0]?.reason).toContain("m1, m2");
});

it("rebalances last, up to the given number of moves", () => {
  const units = ["a", "b", "c", "d"].map((name) => job(`${name}.service`));
  const cluster = state(units, Object.fromEntries(units.map(({ name }) => [name, "m1"])));
  expect(dryRun(cluster, {}).moves).toEqual([]);
  const move = { from: "m1", to: "m2", reason: "rebalanced" };
  expect(dryRun(cluster, {}, { atMost: 1 }).moves).toMatchObject([move]);
  expect(dryRun(cluster, {}, { atMost: 9 }).moves).toMatchObject([move, move]);
});
