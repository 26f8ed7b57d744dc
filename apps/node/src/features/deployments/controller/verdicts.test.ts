import { describe, expect, it, vi } from "vitest";
import { service, startWorld } from "../../../../test/support/deployment-world.js";
import { INTERRUPTED } from "../../../state/runs/interrupted-run.js";
import { launchOf } from "../../../state/runs/launch.js";
import { PROOF_MS } from "../../projects/index.js";
import { VerdictController } from "./verdicts.js";

const web = (version: number, more = {}) => service("web", { version, ...more });
const db = (version: number, more = {}) => service("db", { version, ...more });
const target = async (world) => (await world.plan({ action: "rollback" })).restores;
const marks = async (world) =>
  (await world.revisions.list("shop")).map(({ outcome, bad }) =>
    [outcome, bad].flat().join(" ").trim(),
  );

/** Lets the verdicts' controller see `fields` in a container's state, and then restores that. */
async function report(world, name: string, fields: object) {
  const unit = `shop-${name}@1.service`;
  const { value } = world.view.states.get(unit).get("m1");
  await world.put("state", `${unit}/m1`, { ...value, ...fields });
  await new VerdictController(world).run(world.leadership());
  await world.put("state", `${unit}/m1`, value);
}

const failure = (cause: string) => ({ readiness: "failed", problem: { cause } });
const loop = (world, name: string) => report(world, name, failure("crash-loop"));

async function pass(world, ms: number) {
  await world.tick();
  world.clock.ms += ms;
  await world.tick();
}

async function atVersion2() {
  const world = await startWorld();
  for (const version of [1, 2]) await world.up([web(version)]);
  return world;
}

describe("a version that fails after its deployment", () => {
  it.each([
    ["a crash loop", failure("crash-loop"), 1],
    ["an exit without a restart", failure("failed"), 1],
    ["a power cut", { ...failure("failed"), run: { launch: "", exit: INTERRUPTED } }, 2],
    ["failed health checks", failure("unhealthy"), 1],
    ["two crashes", { readiness: "serving", crashes: { count: 2, settleMs: 20_000 } }, 1],
    ["one crash", { readiness: "serving", restarts: 1, recovery: "begun" }, 2],
    ["a machine that cannot prepare it", failure("unprepared"), 2],
    ["the previous file's crash loop", { ...failure("crash-loop"), hash: "earlier" }, 2],
  ])("with %s", async (_, state, revision) => {
    const world = await atVersion2();
    await report(world, "web", state);
    await world.up([web(3)]);
    expect(await target(world)).toBe(revision);
  });

  it("stays good once it is proven, also under a new leader", async () => {
    const world = await atVersion2();
    await pass(world, PROOF_MS);
    await world.changeLeader();
    await loop(world, "web");
    await world.up([web(3)]);
    expect(await target(world)).toBe(2);
  });

  it("is not proven by the time in which it was stopped", async () => {
    const world = await atVersion2();
    await world.deploy({ action: "stop" });
    await pass(world, 2 * PROOF_MS);
    await world.deploy({ action: "start" });
    await pass(world, 0);
    await loop(world, "web");
    expect(await marks(world)).toEqual(["", "web"]);
  });

  it("is cleared by proof, and not by a restart or another up", async () => {
    const world = await atVersion2();
    await loop(world, "web");
    await world.deploy({ action: "restart" });
    await world.up([web(2, { recreate: "always" })]);
    expect(await marks(world)).toEqual(["", "web"]);
    await pass(world, PROOF_MS);
    expect(await marks(world)).toEqual(["", ""]);
  });

  it.each([
    ["succeeded", {}],
    ["failed", { act: "fail" }],
  ])("does not block the rollback of its database's update, which has %s", async (_, more) => {
    const world = await startWorld();
    await world.up([web(1), db(1)]);
    await world.up([web(2), db(1)]);
    await world.up([db(2, more)]);
    await loop(world, "web");
    expect(await target(world)).toBe(2);
  });
});

describe("a version that only a failed deployment has brought", () => {
  it("is passed over, although a later revision has inherited it", async () => {
    const world = await startWorld();
    await world.up([web(1), db(1)]);
    await world.up([web(2, { act: "fail" }), db(2)]);
    await world.up([web(3)]);
    await world.up([db(3)]);
    expect(await marks(world)).toEqual(["", "failed db", "db", ""]);
    expect(await target(world)).toBe(1);
  });

  it("is passed over, although it has come up late", async () => {
    const world = await startWorld();
    const slow = (version: number) => db(version, { act: "migrate" });
    await world.up([db(1)]);
    const { id } = await world.submit({ action: "up", services: [slow(2)] });
    await world.tick();
    await world.deployer.cancel("shop", id);
    await pass(world, PROOF_MS);
    await world.up([db(3)]);
    expect(await target(world)).toBe(1);
  });

  it("counts once a successful up has asked for it", async () => {
    const world = await startWorld();
    await world.up([web(1), db(1)]);
    await world.up([web(2, { act: "fail" }), db(2)]);
    await world.up([web(3)]);
    const same = { action: "up", services: [web(3), db(2)] };
    expect((await world.plan(same)).settled).toBe(false);
    await world.deploy(same);
    await world.up([db(3)]);
    expect(await target(world)).toBe(3);
  });
});

it("stores neither a result nor a verdict without the deployment's outcome", async () => {
  const world = await startWorld();
  await world.up([web(1)]);
  const before = world.view.records.verdicts.get("shop").value;

  // The leader is deposed just before it would report a success, and the container then fails.
  const sweep = vi.spyOn(world.sweep, "afterSuccess").mockImplementationOnce(world.changeLeader);
  const { id } = await world.submit({ action: "up", services: [web(2)] });
  for (let ticks = 0; sweep.mock.calls.length === 0 && ticks < 50; ticks++) await world.tick();
  expect((await world.revisions.stored("shop"))[1].result).toBeUndefined();
  expect(world.view.records.verdicts.get("shop").value).toEqual(before);

  const { value } = world.view.states.get("shop-web@1.service").get("m1");
  const ended = launchOf(world.view, "shop-web@1.service");
  const failed = { ...value, ...failure("failed"), active: "failed", mainPid: 0, ended };
  const fail = () => world.put("state", "shop-web@1.service/m1", failed);
  expect((await world.finish(id, fail)).phase).toBe("failed");
  expect(await marks(world)).toEqual(["", "failed web"]);
});

it("notes a stable version that a deployment replaces before the leader has seen it", async () => {
  const world = await startWorld();
  await world.up([web(1)]);
  await world.up([db(1)], { until: "created" });
  await world.put("desired", "shop-db@1.service", { state: "launched" });
  while (!world.events.includes("up db@1 v1")) await world.tick();
  expect((await world.revisions.list("shop")).at(-1).unconfirmed).toEqual(["db"]);
  await world.up([db(2)]);
  expect(await target(world)).toBe(2);
});

it("writes nothing once the deployed versions are proven", async () => {
  const world = await atVersion2();
  await pass(world, PROOF_MS);
  const controller = new VerdictController(world);
  const { revision } = world.view;
  expect(await controller.run(world.leadership())).toBeUndefined();
  expect(world.view.revision).toBe(revision);
});

it("keeps only the verdicts of the kept revisions", async () => {
  const world = await startWorld();
  for (let version = 1; version <= 12; version++) await world.up([web(version)]);
  expect(Object.keys(world.view.records.verdicts.get("shop").value.versions)).toHaveLength(10);
});
