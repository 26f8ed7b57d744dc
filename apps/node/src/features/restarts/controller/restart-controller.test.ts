import { pino } from "pino";
import { expect, it } from "vitest";
import { NodeError } from "../../../errors.js";
import { registryKeys } from "../../../state/keys.js";
import { UnitModels } from "../../../state/units/unit-models.js";
import { ClusterView } from "../../../state/view/cluster-view.js";
import { RESTART_KINDS } from "../records.js";
import { RestartController } from "./restart-controller.js";

const NAME = "web@.service";
const START_MS = 3_000;
const web = (i: number) => ({ unit: `web@${i}.service`, restarted: false });

/** The controller with a fake clock, store and machines. A restarted unit needs 3 s to be healthy. */
function startWorld(parts, settings = {}) {
  const keys = registryKeys("/flotilla/", RESTART_KINDS);
  const store = {
    async txn({ success: [{ request }] }) {
      const modRevision = ++view.revision;
      if (request.value === undefined) view.records.restart.delete(NAME);
      else view.records.restart.set(NAME, { value: JSON.parse(`${request.value}`), modRevision });
      return { succeeded: true, revision: modRevision };
    },
  };
  const view = new ClusterView({ store, keys });
  view.connected = true;
  const states = parts.map(({ unit, machine = "m1" }) => {
    const content = "[Service]\nExecStart=/bin/web\n";
    view.units.set(unit, { value: { hash: "h", content } });
    view.desired.set(unit, { value: { state: "launched" } });
    view.schedule.set(unit, { value: { machine } });
    view.machines.set(machine, { value: {} });
    const value = {
      hash: "h",
      launched: true,
      active: "active",
      health: "healthy",
      restarts: 0,
      changedAt: 0,
    };
    view.states.set(unit, new Map([...(view.states.get(unit) ?? []), [machine, { value }]]));
    return value;
  });
  const record = {
    parts,
    healthyMs: 1_000,
    deadlineMs: 20_000,
    awaitLast: true,
    phase: "running",
    reason: "",
  };
  view.records.restart.set(NAME, { value: { ...record, ...settings }, modRevision: 0 });
  let nowMs = 0;
  let controller: RestartController;
  const world = {
    view,
    states,
    /** The indices of the parts that were restarted, in order. */
    restarted: [],
    fewest: parts.length,
    broken: new Set<number>(),
    lostRequests: 0,
    isUnprepared: false,
    preparation: { type: "ready" },
    record: () => view.records.restart.get(NAME)?.value,
    changeLeader() {
      const log = pino({ level: "silent" });
      controller = new RestartController({
        store,
        keys,
        view,
        models: new UnitModels(),
        log,
        now: () => nowMs,
        successors: { ofRestart: () => world.preparation },
        restart,
      });
    },
    async tick() {
      nowMs += 500;
      for (const [index, state] of states.entries()) {
        if (state.health !== "starting" || nowMs - state.changedAt < START_MS) continue;
        state.health = world.broken.has(index) ? "unhealthy" : "healthy";
      }
      await controller.run(1);
      world.fewest = Math.min(
        world.fewest,
        states.filter(({ health }) => health === "healthy").length,
      );
    },
    async finish() {
      while (world.record().phase === "running" && nowMs < 100_000) await world.tick();
      return world.record().phase;
    },
  };
  async function restart(unit: string, machine: string) {
    if (world.lostRequests-- > 0) throw new Error("no route");
    if (world.isUnprepared)
      throw new NodeError("unit-differs", "no disk", { reason: "unprepared" });
    const state = view.states.get(unit).get(machine).value;
    world.restarted.push(states.indexOf(state));
    Object.assign(state, { health: "starting", changedAt: nowMs });
    return "done";
  }
  world.changeLeader();
  return world;
}

it.each([
  ["instances", [1, 2, 3].map(web)],
  ["machines", ["m1", "m2", "m3"].map((machine) => ({ ...web(1), machine }))],
])("restarts %s once each and in turn, whenever the leader changes", async (_, parts) => {
  for (let ticks = 0; ticks < 30; ticks++) {
    const world = startWorld(parts);
    for (let i = 0; i < ticks; i++) await world.tick();
    world.changeLeader();
    expect(await world.finish()).toBe("done");
    expect([world.restarted, world.fewest]).toEqual([[0, 1, 2], 2]);
    expect(world.states[2].health).toBe("healthy");
  }
});

it("stops at the first instance that does not recover", async () => {
  const world = startWorld([1, 2, 3].map(web));
  world.broken.add(1);
  expect(await world.finish()).toBe("failed");
  expect(world.record().failure).toEqual({
    cause: "unhealthy",
    unit: "web@2.service",
    machine: "m1",
  });
  expect(world.restarted).toEqual([0, 1]);
});

it("begins with an instance that is out of service, and skips one that is stopped", async () => {
  const world = startWorld([1, 2, 3].map(web), { awaitLast: false });
  world.states[2].health = "unhealthy";
  world.view.desired.set("web@2.service", { value: { state: "loaded" } });
  expect(await world.finish()).toBe("done");
  expect(world.restarted).toEqual([2, 0]);
  expect(world.states[0].health).toBe("starting");
});

it.each([
  [2, "done"],
  [1_000, "failed"],
])("repeats %i lost requests until the deadline", async (count, phase) => {
  const world = startWorld([web(1)]);
  world.lostRequests = count;
  expect(await world.finish()).toBe(phase);
});

it("ends at once if a machine could not start the unit again", async () => {
  const world = startWorld([1, 2].map(web));
  world.isUnprepared = true;
  await world.tick();
  await world.tick();
  expect(world.record()).toMatchObject({ phase: "failed", failure: { cause: "unprepared" } });
});

it("restarts nothing until all parts are prepared, and ends if one is refused", async () => {
  const world = startWorld([1, 2].map(web));
  world.preparation = { type: "preparing" };
  for (let ticks = 0; ticks < 10; ticks++) await world.tick();
  expect(world.record().phase).toBe("running");

  world.preparation = { type: "refused", unit: "web@2.service", cause: "image", reason: "gone" };
  expect([await world.finish(), world.record().reason]).toEqual(["failed", "gone"]);
  expect(world.restarted).toEqual([]);
});

it("deletes the record when its units are gone", async () => {
  const world = startWorld([web(1)]);
  await world.finish();
  world.view.units.clear();
  await world.tick();
  expect(world.record()).toBeUndefined();
});
