import { randomUUID } from "node:crypto";
import { expect, it } from "vitest";
import {
  ADMIN,
  AS_AUTO_UPDATE,
  pod,
  service,
  startWorld,
} from "../../../../test/support/deployment-world.js";

const STAYS_FAILED = { atOnce: 1, healthyMs: 0, deadlineMs: 60_000, revert: false, surge: false };
const web = (version, more = {}) => service("web", { version, ...more });
const worker = (version, more = {}) => service("worker", { version, ...more });
const badWeb = (version) => web(version, { act: "fail", update: STAYS_FAILED });
const rollback = (world) => world.deploy({ action: "rollback" });

function versions(world) {
  const containers = world.reader.units("shop").filter(({ role }) => role === "container");
  return Object.fromEntries(
    containers.map((unit) => [unit.service, Number(/V=(\d+)/.exec(unit.content)[1])]),
  );
}

async function atVersion2() {
  const world = await startWorld();
  for (const version of [1, 2]) await world.up([web(version), worker(1)]);
  return world;
}

it("keeps the working version after an up of another service, but only once", async () => {
  const world = await atVersion2();
  await world.up([web(3, { act: "fail" }), worker(1)]);
  await world.up([worker(1)]);
  await rollback(world);
  expect(world.events).toEqual([]);
  await rollback(world);
  expect(versions(world)).toEqual({ web: 1, worker: 1 });
});

it("reads the failure from the records of an earlier release", async () => {
  const world = await atVersion2();
  await world.up([web(3, { act: "fail" }), worker(1)]);
  await world.up([worker(1)]);
  for (const { id, record } of world.deployments.list("shop")) {
    const { intent: _intent, failuresBefore: _failures, ...older } = record;
    await world.put("deployment", `shop/${id}`, older);
  }
  expect((await rollback(world)).restores).toBe(2);
});

it("keeps a later update and its new dependency, however many failures follow", async () => {
  const world = await atVersion2();
  await world.up([badWeb(3), service("db")]);
  await world.up([worker(2, { needs: { db: "started" } }), service("db")]);
  for (let version = 4; version < 15; version++) await world.up([badWeb(version)]);
  const { warnings } = await rollback(world);
  expect(versions(world)).toEqual({ web: 2, worker: 2, db: 1 });
  expect(warnings[0]).toContain("worker goes back no further than revision 4");
});

it("keeps a pod that was formed after the failure", async () => {
  const world = await atVersion2();
  await world.up([badWeb(3)]);
  await world.up([pod({ vpn: {}, worker: { version: 2 } })]);
  await rollback(world);
  expect(world.events).toEqual(["start web@1 v2", "up web@1 v2"]);
});

it("keeps the version to which an unawaited update has reverted", async () => {
  const world = await atVersion2();
  const hangs = web(3, { act: "migrate", lines: "Volume=shop_data:/data" });
  await world.up([hangs], { until: "started", deadlineMs: 5_000 });
  for (let ticks = 0; ticks < 20; ticks++) await world.tick();
  await rollback(world);
  expect(versions(world).web).toBe(2);
});

it.for([
  ["web", 1],
  ["worker", 2],
])("after an unchanged up has failed on %s, chooses revision %i", async ([name, revision]) => {
  const world = await atVersion2();
  const unit = `shop-${name}@1.service`;
  const { value } = world.view.states.get(unit).get("m1");
  const sicken = () => world.put("state", `${unit}/m1`, { ...value, health: "unhealthy" });
  const { id } = await world.submit({ action: "up", services: [web(2), worker(1)] });
  expect((await world.finish(id, sicken)).phase).toBe("failed");
  await sicken();
  await world.tick();
  expect((await world.plan({ action: "rollback" })).restores).toBe(revision);
});

it("undoes the up that has repaired a failure", async () => {
  const world = await atVersion2();
  await world.deployer.prepare("shop", randomUUID(), { failed: true, services: ["web"] }, ADMIN);
  await world.up([web(3, { act: "fail" }), worker(1)]);
  await world.up([web(4)]);
  await rollback(world);
  expect(versions(world).web).toBe(2);
});

it("forgets an automatic update that has undone itself", async () => {
  const world = await atVersion2();
  await world.up([worker(2, { act: "fail" })], AS_AUTO_UPDATE);
  await world.deploy({ action: "rollback", revision: 2, isUnattended: true });
  await world.up([web(3)]);
  await rollback(world);
  expect(versions(world)).toEqual({ web: 2, worker: 1 });
});

it("names the failure that leaves a rollback nothing to do, and the way further back", async () => {
  const world = await atVersion2();
  await world.up([web(3, { act: "fail" })]);
  const { warnings } = await rollback(world);
  expect(warnings).toEqual([
    expect.stringMatching(/failed up of web.*flotilla compose -p shop rollback 1$/),
  ]);
  expect((await rollback(world)).warnings).toEqual([]);
});

it.for([
  [{ services: ["web"] }, "worker", { web: 2, worker: 3 }],
  [{ services: ["web"] }, "web", { web: 2, worker: 1 }],
  [{}, "worker", { web: 2, worker: 3 }],
])(
  "after a failed build of %j and an up of %s, rolls back to %j",
  async ([body, name, expected]) => {
    const world = await atVersion2();
    const id = randomUUID();
    await world.deployer.prepare("shop", id, body, ADMIN);
    await world.deployer.cancel("shop", id);
    await world.up([service(name, { version: 3 })]);
    await rollback(world);
    expect(versions(world)).toEqual(expected);
  },
);
