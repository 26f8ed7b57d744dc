import { startStore } from "@flotilla/kv";
import { pino } from "pino";
import { expect, it, onTestFinished } from "vitest";
import { registryKeys } from "../../state/keys.js";
import { ClusterPlanner } from "../../state/placement/cluster-planner.js";
import { UnitModels } from "../../state/units/unit-models.js";
import { ClusterView } from "../../state/view/cluster-view.js";
import { Successors } from "../replacements/successors.js";
import { startEngine } from "../start-engine.js";
import { FailoverBrake } from "./failover-brake.js";

const keys = registryKeys("/flotilla/");
const log = pino({ level: "silent" });

it("moves units whose states outlast their machine, unless they may still run and must not run twice", async () => {
  const member = await startStore();
  onTestFinished(() => member.stop());
  const store = member.local;
  const view = new ClusterView({ store, keys });
  view.start();
  onTestFinished(() => view[Symbol.asyncDispose]());
  await expect.poll(() => view.listed).toBe(true);
  const models = new UnitModels();
  const brake = new FailoverBrake({
    view,
    models,
    log,
    ttlMs: () => 3_600_000,
    now: () => 0,
    countLate: async () => 0,
    probe: async ({ id }) => (id === "crashed" ? "refused" : "silent"),
  });
  const put = async (key: string, value: object) =>
    view.reaches((await store.put(key, JSON.stringify(value))).revision);
  for (const id of ["leader", "crashed", "dead"]) {
    const record = { id, name: id, ip: "", metadata: {}, api: "", version: "", directoryId: "" };
    await put(keys.machine(id), { ...record, bootId: "1", schedulable: true });
  }
  const up = { hash: "h", launched: true, load: "", active: "active", sub: "", mainPid: 1 };
  for (const [unit, machine, more] of [
    ["orphan.service", "crashed", ""],
    ["fenced.service", "dead", "[X-Flotilla]\nWhenCutOff=stop\n"],
    ["web.service", "dead", ""],
  ]) {
    await put(keys.unit(unit), { content: `[Service]\nExecStart=/bin/true\n${more}`, hash: "h" });
    await put(keys.desired(unit), { state: "launched" });
    await put(keys.schedule(unit), { machine, reason: "" });
    await put(keys.state(unit, machine), { ...up, restarts: 0, changedAt: 0 });
  }
  const planner = new ClusterPlanner(view, models, "least-units", undefined, brake);
  const presence = { lease: (await store.leaseGrant(600)).id, onRegistered: () => undefined };
  const parts = { store, keys, view, models, planner, brake, presence, log };
  const engine = startEngine({
    ...parts,
    machineId: "leader",
    intervalMs: 20,
    gates: [],
    successors: new Successors(parts),
  });
  onTestFinished(() => engine[Symbol.asyncDispose]());

  for (const id of ["crashed", "dead"]) await store.delete(keys.machine(id));
  const placed = () => view.schedule.get("web.service")?.value.machine;
  await expect.poll(placed, { timeout: 10_000 }).toBe("leader");
  expect([...view.states.keys()].sort()).toEqual(["fenced.service", "orphan.service"]);
});
