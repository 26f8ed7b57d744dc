import { pino } from "pino";
import { expect, it } from "vitest";
import type { ProbeResult } from "../../probe-machine.js";
import { registryKeys } from "../../state/keys.js";
import { ClusterPlanner } from "../../state/placement/cluster-planner.js";
import { UnitModels } from "../../state/units/unit-models.js";
import { ClusterView } from "../../state/view/cluster-view.js";
import { unitHash } from "../../state/writes/registry.js";
import { FailoverBrake } from "./failover-brake.js";

const keys = registryKeys("/flotilla");

/** Machines a to d, each with a unit of its name. Machine b also has a fenced unit. */
function cluster(probes: Record<string, ProbeResult> = {}, ttls: Record<string, number> = {}) {
  const view = new ClusterView({ store: undefined, keys });
  view.showSaved([]);
  view.listed = true;
  const models = new UnitModels();
  const state = { now: 0, late: 0 };
  const brake = new FailoverBrake({
    view,
    models,
    ttlMs: () => 3_000,
    now: () => state.now,
    probe: async ({ id }) => probes[id] ?? "silent",
    countLate: async () => state.late,
    log: pino({ level: "silent" }),
  });
  const planner = new ClusterPlanner(view, models, "least-units", undefined, brake);
  const put = (key: string, value: unknown) => view.assume(key, JSON.stringify(value));
  const place = (unit: string, machine: string, more = "") => {
    const content = `[Service]\nExecStart=/bin/true\n${more}`;
    put(keys.unit(unit), { content, hash: unitHash(content) });
    put(keys.desired(unit), { state: "launched" });
    put(keys.schedule(unit), { machine, reason: "" });
  };
  for (const id of "abcd") {
    const record = { id, name: id, ip: "", metadata: {}, api: "", version: "", directoryId: "" };
    put(keys.machine(id), { ...record, bootId: "1", schedulable: true, ttlSeconds: ttls[id] });
    place(`${id}.service`, id);
  }
  place("fenced.service", "b", "[X-Flotilla]\nWhenCutOff=stop\n");
  state.now = 60_000;
  return {
    state,
    planner,
    /** Lets time pass while the store answers the leader's heartbeats. */
    run(seconds: number) {
      for (let i = 0; i < seconds; i++) {
        brake.beat();
        state.now += 1_000;
      }
    },
    lose(...ids: string[]) {
      for (const id of ids) view.assume(keys.machine(id), undefined);
    },
    async moved() {
      await brake.assess();
      const { actions } = planner.current().plan();
      return actions.flatMap(({ type, unit }) => (type === "schedule" ? unit : [])).sort();
    },
  };
}

it("moves the unit of one silent machine in the first plan", async () => {
  const { lose, moved } = cluster();
  lose("a");
  expect(await moved()).toEqual(["a.service"]);
});

it("moves only fenced units and those of crashed daemons at once if many are lost", async () => {
  const { state, lose, moved } = cluster({ c: "refused" });
  lose("a", "b", "c");
  expect(await moved()).toEqual(["c.service", "fenced.service"]);
  state.now += 30_000;
  expect(await moved()).toEqual(["a.service", "c.service", "fenced.service"]);
  state.now += 5_000;
  expect(await moved()).toHaveLength(4);
});

it("counts a machine as slow only while its failover is delayed", async () => {
  const { state, planner, lose, moved } = cluster({ a: "answers", c: "refused" });
  lose("a", "c");
  await moved();
  expect(planner.slowMachines()).toEqual(["a"]);
  state.now += 121_000;
  expect(planner.slowMachines()).toEqual([]);
});

it("ends a delay when the machines that were late have recovered", async () => {
  const { state, lose, moved } = cluster();
  state.late = 2;
  lose("a");
  expect(await moved()).toEqual([]);
  state.late = 0;
  state.now += 1_000;
  expect(await moved()).toEqual(["a.service"]);
});

it("waits for a single machine that outlasts a stall of the leader, but not for a later one", async () => {
  const { state, run, lose, moved } = cluster({ d: "refused" });
  run(1);
  state.now += 60_000;
  run(4);
  lose("a", "d");
  expect(await moved()).toEqual(["d.service"]);
  run(29);
  lose("c");
  expect(await moved()).toEqual(["c.service", "d.service"]);
  run(1);
  expect(await moved()).toEqual(["a.service", "c.service", "d.service"]);
});

it("does not count a stall of the leader towards a delay, and holds no fenced unit", async () => {
  const { state, run, lose, moved } = cluster();
  run(1);
  lose("a", "b");
  expect(await moved()).toEqual(["fenced.service"]);
  state.now += 600_000;
  // The engine may run before the first heartbeat is answered.
  expect(await moved()).toEqual(["fenced.service"]);
  run(27);
  expect(await moved()).toEqual(["fenced.service"]);
  run(1);
  expect(await moved()).toEqual(["a.service", "fenced.service"]);
});

it("ends a delay when the machine stops answering", async () => {
  const probes: Record<string, ProbeResult> = { a: "answers" };
  const { state, lose, moved } = cluster(probes);
  lose("a");
  expect(await moved()).toEqual([]);
  probes["a"] = "silent";
  state.now += 1_000;
  await expect.poll(moved).toEqual(["a.service"]);
});

it("counts losses as concurrent by the longer of their TTLs", async () => {
  const { run, lose, moved } = cluster({}, { c: 24 });
  lose("a");
  expect(await moved()).toEqual(["a.service"]);
  run(21);
  lose("c");
  expect(await moved()).toEqual(["a.service"]);
});

it("waits for a machine whose longer lease expires well after a stall of the leader", async () => {
  const { state, run, lose, moved } = cluster({}, { a: 24 });
  run(1);
  state.now += 60_000;
  run(25);
  lose("a");
  expect(await moved()).toEqual([]);
});
