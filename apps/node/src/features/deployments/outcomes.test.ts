import { setTimeout } from "node:timers/promises";
import { describe, expect, it } from "vitest";
import { ADMIN, IMAGE, service, startWorld } from "../../../test/support/deployment-world.js";
import { unmetConditions } from "../../state/ordering/start-conditions.js";
import { launchOf } from "../../state/runs/launch.js";
import { whileReserved } from "../images/routes/reservation.js";
import { reservationsOf } from "./accept/staged-images.js";
import { killContainers } from "./controller/kill.js";
import { DEFAULT_UPDATE } from "./plan/project-state.js";
import { readRequest } from "./plan/submitted.js";
import { homesOfServices } from "./plan/volume-homes.js";

const defined = (services) => readRequest({ action: "up", services }).services;

const web = (version: number, more = {}) => service("web", { version, ...more });
const up = (...services) => ({ action: "up", services });
const target = async (world) => (await world.plan({ action: "rollback" })).restores;
const withJob = (version: number, job = {}) => [
  service("migrate", { version, job: true, ...job }),
  web(version, { needs: { migrate: "completed" } }),
];

describe("the queue", () => {
  it("accepts deployments in the order in which their clients began", async () => {
    const world = await startWorld();
    const { queue } = world.deployments;
    const submit = (id: string, version: number) =>
      world.deployer.submit("shop", id, { request: up(web(version)) }, ADMIN);
    const first = await world.submit(up(web(1)));
    await queue.join("shop", "later", 10);
    await queue.join("shop", "earlier", 20_000);
    await world.finish(first.id);
    // An `up` of what is deployed would be overtaken by those that wait.
    expect((await world.plan(up(web(1)))).settled).toBe(false);
    for (const id of ["later", "newcomer"]) {
      await expect(submit(id, 3)).rejects.toMatchObject({ code: "deployment-in-progress" });
    }
    await submit("earlier", 2);
    await world.finish("earlier");
    await submit("later", 3);
    expect(queue.list("shop")).toEqual([]);
  });

  it("supersedes an up that only waits for a container that keeps crashing", async () => {
    const world = await startWorld();
    const slow = service("db", { act: "migrate", lines: "Volume=shop_data:/data" });
    const { id } = await world.submit(up(slow, web(1, { act: "crash" })));
    await world.deployments.queue.join("shop", "fixed", 0);
    const { failure, services } = await world.finish(id);
    expect(failure).toMatchObject({ code: "superseded", unit: "shop-web@1.service" });
    // It has waited for the database, which the crashing program may need.
    expect(services.map(({ state }) => state)).toEqual(["done", "failed"]);
    await world.deployer.submit("shop", "fixed", { request: up(slow, web(2)) }, ADMIN);
    expect((await world.finish("fixed")).phase).toBe("done");
  });

  it("gives a container that has begun to crash the whole time limit while it is empty", async () => {
    const world = await startWorld();
    const { failure } = await world.up([web(1, { act: "crash" })], { deadlineMs: 20_000 });
    expect(failure).toMatchObject({
      code: "service-failed",
      message: "cannot start web: shop-web-1 keeps exiting",
    });
  });

  it("fails an up soon after the verdict of a crash loop", async () => {
    const world = await startWorld();
    const { failure } = await world.up([web(1, { act: "crash" })]);
    expect(failure.message).toBe("cannot start web: shop-web-1 keeps exiting");
    expect(world.clock.ms).toBeLessThan(55_000);
  });

  it("tolerates a crash loop while another service starts, but not for another loop", async () => {
    const world = await startWorld();
    const slow = service("db", { act: "migrate", lines: "Volume=shop_data:/data" });
    await world.up([slow, web(1, { act: "crash" }), service("api", { act: "crash" })]);
    expect(world.clock.ms).toBeGreaterThan(80_000);
    expect(world.clock.ms).toBeLessThan(95_000);
  });

  it("drops a place that was given up, or is no longer renewed", async () => {
    const world = await startWorld();
    await world.deployments.queue.join("shop", "left", 0);
    await world.deployments.queue.leave("shop", "left");
    await world.put("queued", "shop/gone", { beganAt: 0, renewedAt: Date.now() - 31_000 });
    expect((await world.up([web(1)])).phase).toBe("done");
    expect(world.view.records.queued.size).toBe(0);
  });
});

it.each([
  ["its job has migrated the data", { version: 2, lines: "Image=localhost/other" }, "failed"],
  ["its job has its image", {}, "failed"],
  ["an unchanged job of another image has run", { lines: "Image=localhost/other" }, "done"],
])("decides on an unhealthy new version if %s", async (_, job, phase) => {
  const world = await startWorld();
  world.tags.digestOf = (image) => (image.includes("other") ? undefined : world.tags.base);
  const data = "Volume=shop_data:/data";
  const lines = `${job.lines ?? ""}\n${data}`;
  const services = (version: number, act: string) => [
    service("prepare", { job: true, lines, version: Math.min(version, job.version ?? 1) }),
    web(version, { act, lines: data, needs: { prepare: "completed" } }),
  ];
  await world.up(services(1, "serve"));
  expect((await world.up(services(2, "migrate"))).phase).toBe(phase);
});

describe("rollback", () => {
  it("keeps the version that worked after an up that undid its own changes", async () => {
    const world = await startWorld();
    await world.up([web(1)]);
    await world.up([web(2)]);
    expect((await world.up([web(3, { act: "fail" })])).phase).toBe("failed");
    expect(await world.deploy({ action: "rollback" })).toMatchObject({ restores: 2 });
    expect(world.events).toEqual([]);
    expect(await target(world)).toBe(1);
  });

  it("keeps it after an up whose build failed, until an up changes something", async () => {
    const world = await startWorld();
    await world.up([web(1)]);
    await world.up([web(2)]);
    await world.deployer.prepare("shop", "building", {}, ADMIN);
    await world.deployer.cancel("shop", "building");
    expect(await target(world)).toBe(2);
    await world.up([web(2)]);
    expect(await target(world)).toBe(2);
    await world.up([web(3)]);
    await world.up([web(4)]);
    expect(await target(world)).toBe(3);
  });

  it("keeps it after an up that failed in its client", async () => {
    const world = await startWorld();
    const report = (id: string) => world.deployer.prepare("shop", id, { failed: true }, ADMIN);
    await expect(report("new")).rejects.toMatchObject({ code: "not-found" });
    expect(world.view.records.project.size).toBe(0);
    await world.up([web(1)]);
    await world.up([web(2)]);
    expect((await report("typo")).record.phase).toBe("failed");
    expect(await world.deploy({ action: "rollback" })).toMatchObject({ restores: 2 });
    expect(world.events).toEqual([]);
    expect(await target(world)).toBe(1);
  });

  it("returns all services to it after an up that updated some", async () => {
    const world = await startWorld();
    await world.up([service("api"), web(1)]);
    await world.up([service("api", { version: 2 }), web(2)]);
    await world.up([service("api", { version: 3 }), web(3, { act: "fail" })]);
    expect(await world.deploy({ action: "rollback" })).toMatchObject({ restores: 2 });
    expect(world.events).toEqual(["stop api@1", "start api@1 v2", "up api@1 v2"]);
  });

  it("replaces a container that has exited, as up does, and waits for the new one", async () => {
    const world = await startWorld();
    await world.up([web(1)]);
    await world.up([web(2)]);
    const { value } = world.view.states.get("shop-web@1.service").get("m1");
    const ended = launchOf(world.view, "shop-web@1.service");
    const exited = { ...value, active: "inactive", mainPid: 0, ended };
    await world.put("state", "shop-web@1.service/m1", exited);
    const { phase, plan } = await world.deploy({ action: "rollback" });
    expect([phase, plan.services[0].action]).toEqual(["done", "replace"]);
    expect(world.events).toEqual(["start web@1 v1", "up web@1 v1"]);
  });

  it("returns to a cancelled version that a later up has confirmed", async () => {
    const world = await startWorld();
    await world.up([web(1)]);
    const { id } = await world.submit(up(web(2)));
    await world.tick();
    await world.deployer.cancel("shop", id);
    for (let ticks = 0; ticks < 10; ticks++) await world.tick();
    const outcome = async () => (await world.revisions.list("shop")).at(-1).outcome;
    expect(await outcome()).toBe("cancelled");
    expect((await world.up([web(2)])).revision).toBe(3);
    expect(await outcome()).toBeUndefined();
    await world.deploy({ action: "stop" });
    await world.up([web(3)]);
    expect(await target(world)).toBe(3);
  });
});

it("ends the build of a deployment that is cancelled", async () => {
  const world = await startWorld();
  await world.deployer.prepare("shop", "building", {}, ADMIN);
  const reservations = [reservationsOf(world.deployments, world.view)];
  const query = new URLSearchParams({ project: "shop", deployment: "building" });
  const call = { query, caller: ADMIN, signal: new AbortController().signal };
  const build = () =>
    whileReserved(call, { ...world, reservations }, ({ signal }) =>
      setTimeout(60_000, 0, { signal }),
    );
  const refused = expect(build()).rejects.toThrow("the up of project shop was cancelled");
  await world.deployer.cancel("shop", "building");
  await refused;
  await expect(build()).rejects.toThrow("was cancelled");
});

it("fails an up if a container that was ready has failed by its end", async () => {
  const world = await startWorld();
  const slow = service("db", { act: "migrate", lines: "Volume=shop_data:/data" });
  const { id } = await world.submit(up(slow, service("once")));
  const { phase, failure, services } = await world.finish(id, async () => {
    if (world.info(id).services[1].state !== "done") return;
    const { value } = world.view.states.get("shop-once@1.service").get("m1");
    const end = {
      active: "failed",
      mainPid: 0,
      ended: launchOf(world.view, "shop-once@1.service"),
    };
    await world.put("state", "shop-once@1.service/m1", { ...value, ...end });
  });
  expect([phase, failure.message]).toEqual(["failed", "cannot start once: shop-once-1 failed"]);
  expect(services.map(({ state }) => state)).toEqual(["done", "failed"]);
});

/** Reports the worker in a crash loop, with a new process every 5 s. */
async function crashSlowly(world) {
  const restarts = Math.floor(world.clock.ms / 5_000) + 2;
  const state = world.view.states.get("shop-worker@1.service").get("m1").value;
  const crashes = { count: restarts, settleMs: 20_000 };
  const verdict = { readiness: "failed", problem: { cause: "crash-loop", serves: true } };
  const changed = {
    ...state,
    ...verdict,
    restarts,
    mainPid: restarts,
    startedAt: restarts,
    crashes,
  };
  await world.put("state", "shop-worker@1.service/m1", changed);
}

describe("a container that restarts while the deployment waits for another", () => {
  /** Deploys a slow database and a worker, whose state has the restarts that `countOf` returns. */
  async function upWithRestarts(countOf: (isWorkerReady: boolean) => number) {
    const world = await startWorld();
    const slow = service("db", { act: "migrate", lines: "Volume=shop_data:/data" });
    const { id } = await world.submit(up(slow, service("worker")));
    const { phase, warnings } = await world.finish(id, async () => {
      const state = world.view.states.get("shop-worker@1.service")?.get("m1").value;
      if (state === undefined) return;
      const restarts = countOf(world.info(id).services[1].state === "done");
      const changed = { ...state, restarts, changedAt: Date.now() };
      await world.put("state", "shop-worker@1.service/m1", changed);
    });
    const [{ unconfirmed = [] }] = await world.revisions.list("shop");
    return { phase, warnings, unconfirmed };
  }

  it.each([0, 3])("succeeds once it stays up, after %i earlier restarts", async (earlier) => {
    expect(await upWithRestarts((isReady) => (isReady ? earlier + 1 : earlier))).toEqual({
      phase: "done",
      warnings: [],
      unconfirmed: [],
    });
  });

  it("fails the deployment if it keeps crashing", async () => {
    const world = await startWorld();
    const slow = service("db", { act: "migrate", lines: "Volume=shop_data:/data" });
    const { id } = await world.submit(up(slow, service("worker")));
    const { phase, failure } = await world.finish(id, async () => {
      if (world.info(id).services[1].state === "done") await crashSlowly(world);
    });
    expect([phase, failure?.message]).toEqual(["failed", expect.stringContaining("shop-worker-1")]);
  });

  it.each([
    ["up", {}],
    ["deploy", { update: { ...DEFAULT_UPDATE, monitorsStarts: true } }],
  ])("fails a repeated %s that finds it between two crashes", async (_, settings) => {
    const world = await startWorld();
    const request = up(service("worker", settings));
    await world.deploy(request);
    await crashSlowly(world);
    const { id, plan } = await world.submit(request);
    expect(plan.settled).toBe(false);
    expect((await world.finish(id, () => crashSlowly(world))).failure?.code).toBe("service-failed");
  });

  it("is confirmed if it has restarted only before it was ready", async () => {
    expect(await upWithRestarts(() => 3)).toEqual({ phase: "done", warnings: [], unconfirmed: [] });
  });
});

it("says which version each service has after a failure, and leaves a failed job failed", async () => {
  const world = await startWorld();
  await world.up([service("api", { replicas: 2 }), service("db"), ...withJob(1)]);
  const api = service("api", { version: 2, replicas: 2 });
  const { versions } = await world.up([api, service("db"), ...withJob(2, { act: "fail" })]);
  for (let ticks = 0; ticks < 5; ticks++) await world.tick();
  expect(versions.map((one) => [one.service, one.version, one.status, one.containers])).toEqual([
    ["api", "new", "healthy", 2],
    ["db", "unchanged", "healthy", 1],
    ["migrate", "new", "failed", 1],
    ["web", "previous", "healthy", 1],
  ]);
  expect(versions.map(({ serves }) => serves)).toEqual([true, true, false, true]);
  expect(versions[0]).toMatchObject({ image: "localhost/base", digest: IMAGE });
  const unit = (name: string) => world.reader.unit("shop", `shop-${name}@1.service`);
  expect(unit("migrate").containers[0].status).toBe("failed");
  // The previous version can still get replicas.
  expect(unmetConditions(unit("web").model, world.view)).toEqual([]);
});

it("runs a completed job again on request", async () => {
  const world = await startWorld();
  await world.up(withJob(1));
  const { plan } = await world.up(withJob(1, { rerun: true }));
  expect(plan.containers).toMatchObject([{ name: "migrate-1", action: "start" }]);
  expect(world.events).toEqual(["start migrate@1 v1", "up migrate@1 v1"]);
});

it("kills a job that is being updated without stopping it, so that its update fails", async () => {
  const world = await startWorld();
  await world.up(withJob(1));
  await world.submit(up(...withJob(2, { act: "migrate", lines: "Volume=shop_data:/data" })));
  for (let ticks = 0; ticks < 4; ticks++) await world.tick();
  const signalled = [];
  const peers = { open: async (_, { route }) => void signalled.push(route) };
  const killed = await killContainers("shop", { signal: "SIGKILL" }, ADMIN, { ...world, peers });
  expect(killed.map(({ name, isStopped }) => [name, isStopped])).toEqual([
    ["migrate-1", false],
    ["web-1", true],
  ]);
  expect(signalled).toHaveLength(2);
  const desired = (name: string) => world.view.desired.get(`shop-${name}@1.service`).value.state;
  expect([desired("migrate"), desired("web")]).toEqual(["launched", "loaded"]);
});

it("removes stopped containers, except a job that a service needs", async () => {
  const world = await startWorld();
  await world.up([...withJob(1), service("old", { replicas: 2 })]);
  await world.deploy({ action: "stop", services: ["old"] });
  const left = () => Object.keys(world.files()).filter((name) => name.includes("old"));
  await world.deploy({ action: "rm", units: ["shop-old@2.service"] });
  expect(left()).toEqual(["shop-old@.service", "shop-old@1.service"]);
  const { plan, action } = await world.deploy({ action: "rm" });
  expect([action, ...plan.warnings]).toEqual([
    "rm",
    "warning: shop-migrate-1 is kept: shop-web-1 needs it to start",
  ]);
  expect(left()).toEqual([]);
  const { undone } = await world.deploy({ action: "rm", services: ["migrate"] });
  expect(undone).toMatchObject([{ name: "not-removed:shop-migrate-1" }]);
  await world.deploy({ action: "stop" });
  await world.deploy({ action: "rm" });
  expect(world.files()).toEqual({});
});

it("places a deployed service's new volume where its next file lets it run", async () => {
  const world = await startWorld();
  const { value } = world.view.machines.get("m1");
  for (const id of ["m1", "m2"]) {
    await world.put("machine", id, { ...value, id, name: id });
  }
  const plain = service("web");
  const withData = (lines: string) => ({
    ...plain,
    content: `${plain.content.replace("Network=shop_default", "Volume=shop_new:/data")}${lines}`,
  });
  await world.up([plain]);
  expect((await world.plan(up(withData("")))).homes).toEqual({ shop_new: "m1" });
  const moved = withData("[X-Flotilla]\nMachine=m2\n");
  expect((await world.plan(up(moved))).homes).toEqual({ shop_new: "m2" });

  // `compose run` asks before the service is deployed, or while it has no replicas.
  await world.deploy({ action: "down" });
  for (const services of [[moved], [{ ...moved, instances: [] }]]) {
    expect(homesOfServices("shop", defined(services), world)).toEqual({ shop_new: "m2" });
  }
  expect(() => homesOfServices("other", defined([moved]), world)).toThrow("is not a unit of");
});
