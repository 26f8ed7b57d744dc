import { mkdtempDisposableSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createClient } from "@flotilla/client";
import { startStore } from "@flotilla/kv";
import { parseUnitName } from "@flotilla/units";
import { pino } from "pino";
import { describe, expect, it, onTestFinished } from "vitest";
import { serve } from "../../../test/support/serve.js";
import { SuccessorPreparer } from "../../agent/stops/successor-preparer.js";
import { fleetApi } from "../../api/fleet/fleet-api.js";
import { Router } from "../../api/router.js";
import { unitRoutes } from "../../api/unit-routes.js";
import { registryKeys } from "../../state/keys.js";
import { REPLACEMENT_KINDS } from "../../state/kinds/replacements.js";
import { ClusterPlanner } from "../../state/placement/cluster-planner.js";
import { encodeRecord } from "../../state/records.js";
import { newRollout } from "../../state/rollouts/new-rollout.js";
import { refusalsOfMove, requestFor, successorsOn } from "../../state/rollouts/successors.js";
import { UnitModels } from "../../state/units/unit-models.js";
import { ClusterView } from "../../state/view/cluster-view.js";
import { Registry, unitHash } from "../../state/writes/registry.js";
import { DrainController } from "../drains/drain-controller.js";
import { rebalance } from "../placement/rebalance.js";
import { RolloutController } from "../rollouts/rollout-controller.js";
import { FileReplacements } from "./file-replacements.js";
import { ReplacementController } from "./replacement-controller.js";
import { ShutdownGate } from "./shutdown-gate.js";
import { Successors } from "./successors.js";

const keys = registryKeys("/flotilla/");
const log = pino({ level: "silent" });
const WEB = "web.service";
const STRATEGY = { atOnce: 1, healthyMs: 0, deadlineMs: 60_000, canaries: 0, revert: true };
const container = (lines = "") => `[Container]\nImage=busybox\n${lines}\n`;
const reserves = (size) => container(`[X-Flotilla]\nMemory=${size}`);

/** The leader's controllers, and machines that prepare with the given function. Nothing stops by itself. */
async function startCluster(machines: Record<string, object>, constraints = []) {
  const member = await startStore();
  onTestFinished(() => member.stop());
  const store = member.local;
  const view = new ClusterView({ store, keys, constraints });
  view.start();
  onTestFinished(() => view[Symbol.asyncDispose]());
  const put = async (kind, name, record) =>
    view.reaches((await store.put(keys.of(kind, name), encodeRecord(kind, record))).revision);
  const remove = async (kind, name) =>
    view.reaches((await store.delete(keys.of(kind, name))).revision);

  const clock = { ms: 0 };
  const models = new UnitModels();
  const planner = new ClusterPlanner(view, models);
  const parts = { store, keys, view, models, planner, log, now: () => clock.ms };
  const world = {
    ...parts,
    clock,
    put,
    remove,
    /** Such as `m2 web.service`. */
    prepared: [],
    prepare: async (_machine, _unit) => undefined,
    fetchImages: async (_machine) => undefined,
    preparers: {},
  };

  for (const [id, more] of Object.entries(machines)) {
    const facts = { id, name: id, ip: "", metadata: {}, api: "", version: "", directoryId: id };
    const abilities = { capabilities: ["successors"], capacity: { memory: 2 ** 30 } };
    const record = { ...facts, ...abilities, bootId: id, schedulable: true, ...more };
    await put("machine", id, record);
    if (!record.capabilities.includes("successors")) continue;
    const prepare = async ({ name }) => {
      world.prepared.push(`${id} ${name}`);
      await world.prepare(id, name);
    };
    const aheadHooks = [{ cause: "image", prepare }];
    world.preparers[id] = new SuccessorPreparer({ ...parts, machineId: id, aheadHooks });
    onTestFinished(() => world.preparers[id][Symbol.dispose]());
  }

  let leader = { revision: 0, controllers: [], shutdowns: undefined };
  async function elect() {
    await store.delete(keys.engine);
    const { revision } = await store.put(keys.engine, "m1");
    await view.reaches(revision);
    const successors = new Successors(parts);
    const carryOut = async (actions) => {
      for (const { type, unit } of actions)
        if (type === "unschedule") await remove("schedule", unit);
    };
    const fetchImages = (machine) => world.fetchImages(machine);
    const controllers = [
      new DrainController({ ...parts, successors, carryOut }),
      new RolloutController({ ...parts, successors }),
      new ReplacementController({ ...parts, successors, fetchImages }),
    ];
    leader = { revision, controllers, shutdowns: new ShutdownGate({ ...parts, successors }) };
  }
  await elect();

  /** Returns the actions of the plan that the engine would write. */
  async function pass() {
    const actions = leader.shutdowns.admit(planner.current().plan().actions);
    for (const controller of leader.controllers) await controller.run(leader.revision);
    return actions;
  }

  return Object.assign(world, {
    elect,
    pass,
    /** Makes passes, and expects `read` to return a value after one of them. */
    after: (read) => expect.poll(async () => read(await pass()), { interval: 2 }),
    async run(unit, content, machine, active = "active") {
      const hash = unitHash(content);
      await put("unit", unit, { content, hash });
      await put("desired", unit, { state: "launched" });
      if (!content.includes("Global")) await put("schedule", unit, { machine, reason: "" });
      const state = { load: "loaded", active, sub: "", mainPid: 1, restarts: 0, changedAt: 0 };
      await put("state", `${unit}/${machine}`, { ...state, hash, startedAt: 1, launched: true });
    },
    rollOut: (name, content) =>
      put("rollout", name, newRollout(parseUnitName(name), content, STRATEGY, view)),
    change: (id, more) => put("machine", id, { ...view.machines.get(id).value, ...more }),
    rollout: (name = WEB) => view.rollouts.get(name).value,
    fileOf: (unit = WEB) => view.units.get(unit).value.content,
    placeOf: (unit = WEB) => view.schedule.get(unit)?.value.machine,
    nextPlaceOf: (unit = WEB) =>
      planner
        .current()
        .plan()
        .actions.find((action) => action.unit === unit)?.machine,
  });
}

const failsOn =
  (...machines) =>
  async (machine) => {
    if (machines.includes(machine)) throw new Error("cannot pull busybox");
  };

describe("an update", () => {
  it.for([
    ["bind source", "Volume=/no/such/path:/data", "unprepared", "cannot mount /no/such/path"],
    ["device", "AddDevice=/dev/no-such-device", "unprepared", "device /dev/no-such-device"],
    ["room", "[X-Flotilla]\nMemory=2G", "unplaced", "has no machine"],
    ["label", "[X-Fleet]\nMachineMetadata=disk=ssd", "unplaced", "disk"],
  ])("without its %s is refused, and changes no file", async ([, lines, cause, text]) => {
    const cluster = await startCluster({ m1: {} });
    await cluster.run(WEB, container(), "m1");
    const { modRevision } = cluster.view.units.get(WEB);
    await cluster.rollOut(WEB, container(lines));
    await cluster.pass();
    cluster.clock.ms += 3_000;

    await cluster.after(() => cluster.rollout().phase).toBe("reverted");
    expect(cluster.rollout().reason).toContain(text);
    expect(cluster.rollout().failure).toMatchObject({ cause, untouched: true });
    expect(cluster.view.units.get(WEB).modRevision).toBe(modRevision);
    await cluster.after(() => cluster.view.records.replacement.size).toBe(0);
  });

  it.for([
    ["a command creates", "Volume=/no/such/path:/data\n[Service]\nExecStartPre=/bin/set-up"],
    ["a required unit creates", "Volume=/no/such/path:/data\n[Unit]\nWants=set-up.service"],
    ["the unit owns", "Volume=/var/lib/no-such:/data\n[Service]\nStateDirectory=no-such"],
    ["the cluster provides", "Volume=/var/run/docker.sock:/var/run/docker.sock"],
    ["is optional", "AddDevice=-/dev/no-such-device"],
  ])("needs no path that %s", async ([, lines]) => {
    const cluster = await startCluster({ m1: {} });
    await cluster.run(WEB, container(), "m1");
    await cluster.rollOut(WEB, container(lines));
    await cluster.after(() => cluster.fileOf()).toBe(container(lines));
  });

  it("that fits nowhere is refused also if a pool may add machines", async () => {
    const cluster = await startCluster({ m1: {} }, [{ addsMachines: () => true }]);
    await cluster.run(WEB, container(), "m1");
    await cluster.rollOut(WEB, reserves("2G"));
    await cluster.pass();
    cluster.clock.ms += 3_000;
    await cluster.pass();

    expect(cluster.fileOf()).toBe(container());
    expect(cluster.rollout().reason).toMatch(/has no machine: .*raise the pool's --min/);
  });

  it("touches no replica if the machine of the last one cannot pull", async () => {
    const cluster = await startCluster({ m1: {}, m2: {} });
    cluster.prepare = failsOn("m2");
    await cluster.run("web@1.service", container(), "m1");
    await cluster.run("web@2.service", container(), "m2");
    await cluster.rollOut("web@.service", container("Exec=new"));

    await cluster.after(() => cluster.rollout("web@.service").phase).toBe("reverted");
    expect(cluster.rollout("web@.service")).toMatchObject({
      reason: "web@2.service cannot start on m2: cannot pull busybox",
      failure: { cause: "image", machine: "m2", untouched: true },
    });
  });

  it("prepares a global unit on each of its machines", async () => {
    const cluster = await startCluster({ m1: {}, m2: {} });
    cluster.prepare = failsOn("m2");
    const global = (lines) => container(`${lines}\n[X-Fleet]\nGlobal=yes`);
    for (const machine of ["m1", "m2"]) await cluster.run(WEB, global(""), machine);
    await cluster.rollOut(WEB, global("Exec=new"));
    await cluster.after(() => cluster.rollout().phase).toBe("reverted");
    expect(cluster.rollout().given.files).toEqual({});
  });

  it("counts the room of the old run, and prepares elsewhere if that is too little", async () => {
    const cluster = await startCluster({ m1: {}, m2: {} });
    await cluster.run("db.service", reserves("300M"), "m1");
    await cluster.run(WEB, reserves("600M"), "m1");
    await cluster.rollOut(WEB, reserves("700M"));
    await cluster.after(() => cluster.fileOf()).toBe(reserves("700M"));

    await cluster.remove("rollout", WEB);
    await cluster.rollOut(WEB, reserves("800M"));
    await cluster.after(() => cluster.fileOf()).toBe(reserves("800M"));
    expect(cluster.prepared).toEqual([`m1 ${WEB}`, `m2 ${WEB}`]);
  });

  it("is refused a port that another unit on its machine keeps", async () => {
    const cluster = await startCluster({ m1: {} });
    const [first, second] = [81, 82].map((port) => container(`PublishPort=${port}:80`));
    await cluster.run(WEB, first, "m1");
    await cluster.run("b.service", second, "m1");
    await cluster.rollOut(WEB, second);
    await cluster.pass();
    cluster.clock.ms += 3_000;
    await cluster.pass();

    expect(cluster.rollout().reason).toContain("port 82/tcp is used by b.service");
    expect(cluster.fileOf()).toBe(first);
  });

  it("lets two services swap their ports", async () => {
    const cluster = await startCluster({ m1: {} });
    const [first, second] = [81, 82].map((port) => container(`PublishPort=${port}:80`));
    await cluster.run("a.service", first, "m1");
    await cluster.run("b.service", second, "m1");
    await cluster.rollOut("a.service", second);
    await cluster.pass();
    await cluster.pass();
    expect(cluster.view.records.replacement.size).toBe(0);

    await cluster.rollOut("b.service", first);
    await cluster
      .after(() => ["a.service", "b.service"].map(cluster.fileOf))
      .toEqual([second, first]);
  });

  it("does not wait for a unit that is out of service", async () => {
    const cluster = await startCluster({ m1: {} });
    await cluster.run(WEB, container(), "m1", "failed");
    await cluster.rollOut(WEB, container("Exec=new"));
    await cluster.pass();
    expect([cluster.fileOf(), cluster.prepared]).toEqual([container("Exec=new"), []]);
  });

  it("is refused if its machine stays silent, also under a new leader", async () => {
    const cluster = await startCluster({ m1: {} });
    cluster.prepare = () => new Promise(() => undefined);
    await cluster.run(WEB, container(), "m1");
    await cluster.rollOut(WEB, container("Exec=new"));
    await cluster.pass();
    await cluster.elect();
    await cluster.pass();
    cluster.clock.ms += 66_000;

    await cluster.after(() => cluster.rollout().phase).toBe("reverted");
    expect(cluster.rollout().reason).toContain("has not answered within 60 s");
    expect(cluster.prepared).toHaveLength(1);
  });

  it.for([
    ["a machine of 0.7.0", { m1: {}, m2: { capabilities: [] } }],
    ["a worker of a manager of 0.7.0", { m1: { capabilities: [] }, m2: { worker: true } }],
  ])("has the leader fetch the images for %s", async ([, machines]) => {
    const cluster = await startCluster(machines);
    cluster.preparers.m2?.[Symbol.dispose]();
    cluster.fetchImages = failsOn("m2");
    await cluster.run(WEB, container(), "m2");
    await cluster.rollOut(WEB, container("Exec=new"));
    await cluster.after(() => cluster.rollout().phase).toBe("reverted");

    cluster.fetchImages = failsOn();
    await cluster.pass();
    await cluster.rollOut(WEB, container("Exec=new"));
    await cluster.after(() => cluster.fileOf()).toBe(container("Exec=new"));
  });
});

describe("start --replace", () => {
  /** Serves the routes of units. The function that it returns replaces a launched unit's file. */
  async function serveUnits(cluster) {
    const router = new Router();
    const reader = { info: (name) => ({ name }) };
    unitRoutes(router, { ...cluster, reader, registry: new Registry(cluster) });
    const api = createClient({ endpoints: [(await serve(router)).url] });
    return (content, unit = WEB) => api.put(unit, { content, desired: "launched", replace: true });
  }

  it("changes the file only once the machine has prepared it", async () => {
    const cluster = await startCluster({ m1: {} });
    const pull = Promise.withResolvers();
    cluster.prepare = () => pull.promise;
    await cluster.run(WEB, container(), "m1");
    const replace = await serveUnits(cluster);
    const replaced = replace(container("Exec=new"));
    await cluster.after(() => cluster.prepared).toEqual([`m1 ${WEB}`]);
    await cluster.pass();
    expect(cluster.fileOf()).toBe(container());

    pull.resolve();
    await replaced;
    expect(cluster.fileOf()).toBe(container("Exec=new"));
    await cluster.run(WEB, container("Exec=new"), "m1");
    await cluster.after(() => cluster.view.records.replacement.size).toBe(0);
  });

  it("is refused with the machine's reason, and can be repeated at once", async () => {
    const cluster = await startCluster({ m1: {} });
    cluster.prepare = failsOn("m1");
    await cluster.run(WEB, container(), "m1");
    const replace = await serveUnits(cluster);
    await expect(replace(container("Exec=new"))).rejects.toMatchObject({
      reason: "unprepared",
      message: `${WEB} cannot start on m1: cannot pull busybox`,
    });
    expect(cluster.fileOf()).toBe(container());

    cluster.prepare = failsOn();
    await replace(container("Exec=new"));
    expect(cluster.fileOf()).toBe(container("Exec=new"));
  });

  it("is refused through fleet's API too", async () => {
    const cluster = await startCluster({ m1: {} });
    cluster.prepare = failsOn("m1");
    await cluster.run(WEB, container(), "m1");
    const parts = { registry: new Registry(cluster), replacements: new FileReplacements(cluster) };
    const router = new Router();
    router.mount("/fleet/v1", fleetApi({ ...cluster, ...parts, unavailable: () => undefined }));

    const options = [{ section: "Container", name: "Image", value: "other" }];
    const response = await fetch(`${(await serve(router)).url}/fleet/v1/units/${WEB}`, {
      method: "PUT",
      headers: { "content-type": "application/json" },
      body: JSON.stringify({ desiredState: "launched", options }),
    });
    expect([response.status, cluster.fileOf()]).toEqual([409, container()]);
    expect(await response.text()).toContain("cannot pull busybox");
  });

  it("is refused if the file fits nowhere, unless the unit is out of service", async () => {
    const cluster = await startCluster({ m1: {} });
    await cluster.run(WEB, container(), "m1");
    const replace = await serveUnits({ ...cluster, now: () => (cluster.clock.ms += 3_000) });
    await expect(replace(reserves("2G"))).rejects.toThrow(`${WEB} has no machine`);
    expect(cluster.fileOf()).toBe(container());

    await cluster.run(WEB, container(), "m1", "failed");
    await replace(reserves("2G"));
    expect(cluster.fileOf()).toBe(reserves("2G"));
  });

  it("waits for the room that another unit's replacement frees", async () => {
    const cluster = await startCluster({ m1: {} });
    await cluster.run("db.service", reserves("700M"), "m1");
    await cluster.run(WEB, reserves("300M"), "m1");
    const waiting = Promise.withResolvers();
    // The clock is first read when a file fits nowhere.
    const now = () => {
      waiting.resolve();
      return 0;
    };
    const replace = await serveUnits({ ...cluster, now });
    const grown = replace(reserves("700M"));
    await waiting.promise;
    await replace(reserves("300M"), "db.service");
    await grown;
    expect(cluster.fileOf()).toBe(reserves("700M"));
  });
});

describe("a drain", () => {
  it("stops a unit only once its next machine is ready, and then places it there", async () => {
    const cluster = await startCluster({ m1: {}, m2: {}, m3: {} });
    const pull = Promise.withResolvers();
    cluster.prepare = () => pull.promise;
    await cluster.run(WEB, container(), "m1");
    await cluster.change("m1", { availability: "draining" });
    await cluster.after(() => cluster.prepared).toEqual([`m2 ${WEB}`]);
    await cluster.pass();
    expect(cluster.placeOf()).toBe("m1");

    pull.resolve();
    await cluster.after(() => cluster.placeOf()).toBeUndefined();
    // The scheduler would now prefer m3.
    await cluster.run("other.service", container(), "m2");
    cluster.clock.ms += 90_000;
    await cluster.pass();
    expect(cluster.nextPlaceOf()).toBe("m2");
  });

  it("leaves a unit that no machine can prepare, says why, and tries again later", async () => {
    const cluster = await startCluster({ m1: {}, m2: {}, m3: {} });
    cluster.prepare = failsOn("m2", "m3");
    await cluster.run(WEB, container(), "m1");
    await cluster.change("m1", { availability: "draining" });
    await cluster
      .after(() => Object.fromEntries(refusalsOfMove(cluster.view, WEB)))
      .toEqual({ m2: "cannot pull busybox", m3: "cannot pull busybox" });
    await cluster.pass();
    expect(cluster.placeOf()).toBe("m1");

    cluster.prepare = failsOn("m2");
    cluster.clock.ms += 30_000;
    await cluster.after(() => cluster.placeOf()).toBeUndefined();
    expect(cluster.nextPlaceOf()).toBe("m3");
  });
});

it("a rebalance moves only the units that their next machine has prepared", async () => {
  const cluster = await startCluster({ m1: {}, m2: {} });
  const units = ["a", "b", "c", "d"].map((name) => `${name}.service`);
  for (const unit of units) await cluster.run(unit, container(), "m1");
  cluster.prepare = async (_machine, unit) => {
    expect(cluster.placeOf(unit)).toBe("m1");
    if (unit !== "c.service") throw new Error("cannot pull busybox");
  };

  const { moves, refused } = await rebalance(10, cluster, new AbortController().signal);
  expect(moves).toEqual([{ unit: "c.service", from: "m1", to: "m2" }]);
  expect(refused).toContainEqual({
    unit: "a.service",
    reason: "a.service cannot start on m2: cannot pull busybox",
  });
  expect(units.map(cluster.placeOf)).toEqual(["m1", "m1", undefined, "m1"]);
  await expect.poll(() => [...cluster.view.records.replacement.keys()]).toEqual(["c.service/m1"]);
});

it.for(["is ready", "is late"])("a shutdown waits until the next machine %s", async (what) => {
  const cluster = await startCluster({ m1: {}, m2: {} });
  const pull = Promise.withResolvers();
  cluster.prepare = () => pull.promise;
  await cluster.run(WEB, container(), "m2");
  await cluster.change("m2", { schedulable: false });
  const stops = (actions) => actions.some(({ type }) => type === "unschedule");
  expect([stops(await cluster.pass()), stops(await cluster.pass())]).toEqual([false, false]);

  if (what === "is ready") pull.resolve();
  else cluster.clock.ms += 20_000;
  await cluster.after(stops).toBe(true);
});

it("a refusal no longer counts once a shutdown has stopped the unit anyway", async () => {
  const cluster = await startCluster({ m1: {}, m2: {} });
  cluster.prepare = failsOn("m1");
  await cluster.run(WEB, container(), "m2");
  await cluster.change("m2", { schedulable: false });
  await cluster.after((actions) => actions).toMatchObject([{ type: "unschedule" }]);

  await cluster.remove("schedule", WEB);
  await cluster.remove("state", `${WEB}/m2`);
  await cluster.pass();
  expect(cluster.nextPlaceOf()).toBe("m1");
});

it("a restart is refused once a bind source is gone", async () => {
  using directory = mkdtempDisposableSync(join(tmpdir(), "successors-"));
  const cluster = await startCluster({ m1: {} });
  await cluster.run(WEB, container(`Volume=${directory.path}:/data`), "m1");
  await cluster.preparers.m1.prepareRestart(WEB);

  rmSync(directory.path, { recursive: true });
  await expect(cluster.preparers.m1.prepareRestart(WEB)).rejects.toMatchObject({
    reason: "unprepared",
    message: expect.stringContaining(`cannot mount ${directory.path} at /data`),
  });
});

it("a move keeps its next machine while it switches, and holds back the next replacement", async () => {
  const cluster = await startCluster({ m1: {}, m2: {}, m3: {} });
  const record = () => cluster.view.records.replacement.get(`${WEB}/m1`)?.value;
  await cluster.run(WEB, container(), "m1");
  await cluster.change("m1", { availability: "draining" });
  await cluster.after(() => cluster.placeOf()).toBeUndefined();
  expect(record()).toMatchObject({ phase: "ready", next: { machine: "m2" } });

  await cluster.put("replacement", `${WEB}/m1`, { ...record(), phase: "switching" });
  await cluster.run("other.service", container(), "m2");
  expect(cluster.nextPlaceOf()).toBe("m2");

  // The drain is cancelled before the old run stops, and an update follows.
  await cluster.change("m1", { availability: "active" });
  await cluster.run(WEB, container(), "m1");
  await cluster.rollOut(WEB, container("Exec=new"));
  await cluster.pass();
  await cluster.pass();
  expect([record().phase, cluster.fileOf()]).toEqual(["switching", container()]);
  cluster.clock.ms += 30_000;
  await cluster.after(() => cluster.fileOf()).toBe(container("Exec=new"));
});

it("a restore fetches its image, and needs no path that it may bring back", async () => {
  const cluster = await startCluster({ m1: {} });
  const content = container("Volume=/no/such/path:/data");
  const next = { machine: "m1", file: { hash: unitHash(content), content }, limitMs: 60_000 };
  await cluster.put("replacementRequest", `${WEB}/m1`, requestFor(next));
  const record = { cause: "restore", phase: "preparing", startedAt: 1, next };
  await cluster.put("replacement", `${WEB}/m1`, record);
  const phase = () => cluster.view.records.replacement.get(`${WEB}/m1`).value.phase;
  await expect.poll(phase).toBe("ready");
  expect(cluster.prepared).toEqual([`m1 ${WEB}`]);
});

it("a successor that no manager has asked for gets nothing, and is deleted", async () => {
  const cluster = await startCluster({ m1: {} });
  const { replacement, replacementRequest } = cluster.view.records;
  await cluster.run(WEB, container(), "m1");
  const nextWith = (content) => ({ machine: "m1", file: { hash: "1", content }, limitMs: 60_000 });
  await cluster.put("replacementRequest", `${WEB}/m1`, requestFor(nextWith(container())));

  const next = nextWith(container("Secret=other"));
  const record = { cause: "replace", phase: "preparing", startedAt: 1, next };
  await cluster.put("replacement", `${WEB}/m1`, record);
  expect(successorsOn(cluster.view, "m1")).toEqual([]);

  await cluster.after(() => replacement.size + replacementRequest.size).toBe(0);
  expect(cluster.prepared).toEqual([]);
});

it("a drain waits for the update of a unit", async () => {
  const cluster = await startCluster({ m1: {}, m2: {} });
  await cluster.run(WEB, container(), "m1");
  await cluster.change("m1", { availability: "draining" });
  await cluster.rollOut(WEB, container("Exec=new"));
  await cluster.after(() => cluster.fileOf()).toBe(container("Exec=new"));
  await cluster.after(() => cluster.placeOf()).toBeUndefined();
});

describe("a worker", () => {
  const { mayWrite, mayAnswer } = REPLACEMENT_KINDS.replacement;
  const next = { machine: "m2", file: { hash: "1", content: "" }, limitMs: 1 };
  const stored = { cause: "move", phase: "preparing", startedAt: 1, next };
  const refused = { ...stored, phase: "refused", problem: { cause: "image", message: "" } };
  const otherFile = { next: { ...next, file: { hash: "1", content: "secret" } } };

  it.for([
    ["its own request", refused, stored, "m2", true],
    ["another machine's request", refused, stored, "m1", false],
    ["no request", refused, undefined, "m2", false],
    ["a second time", { ...stored, phase: "ready" }, refused, "m2", false],
    ["with another file", { ...refused, ...otherFile }, stored, "m2", false],
    ["with a switch", { ...stored, phase: "switching" }, stored, "m2", false],
  ])("answers %s", ([, record, known, machine, isAllowed]) => {
    expect(mayAnswer({ record, stored: known }, machine)).toBe(isAllowed);
  });

  it("may switch, but neither makes nor changes a request", () => {
    const switching = { ...stored, phase: "switching" };
    const writes = [[switching, stored], [switching], [stored], [{ ...switching, ...otherFile }]];
    const allowed = writes.map(([record, known]) => mayWrite({ record, stored: known }));
    expect(allowed).toEqual([true, false, false, false]);
  });
});
