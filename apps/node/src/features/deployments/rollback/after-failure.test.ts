import { randomUUID } from "node:crypto";
import { renderDefinition } from "@flotilla/units/internal";
import { expect, it } from "vitest";
import {
  ADMIN,
  AS_AUTO_UPDATE,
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
    containers.map((unit) => [
      unit.service,
      Number(/V=(\d+)/.exec(renderDefinition(unit.definition))[1]),
    ]),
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

it("remembers a failure, however many other commands follow", async () => {
  const world = await atVersion2();
  await world.deployer.prepare("shop", randomUUID(), { failed: true }, ADMIN);
  for (let count = 0; count < 6; count++) await world.deploy({ action: "stop" });
  expect(world.deployments.list("shop")).toHaveLength(6);
  expect((await rollback(world)).restores).toBe(2);
});

it("keeps the last release, however many failed revisions follow", async () => {
  const world = await atVersion2();
  for (let version = 3; version < 14; version++) await world.up([badWeb(version)]);
  await rollback(world);
  expect(versions(world)).toEqual({ web: 2, worker: 1 });
});

it("is refused rather than undo a release that has inherited a failed version", async () => {
  const world = await atVersion2();
  await world.up([badWeb(3)]);
  await world.up([worker(2)]);
  await world.up([badWeb(4)]);
  await expect(rollback(world)).rejects.toThrow(/revision 4 .* web .* undo the release of worker/);
  await world.deploy({ action: "rollback", revision: 2 });
  expect(versions(world)).toEqual({ web: 2, worker: 1 });
});

it("undoes a release that has followed a failure, and that failure too", async () => {
  const world = await atVersion2();
  await world.up([badWeb(3)]);
  await world.up([worker(2)]);
  await rollback(world);
  expect(versions(world)).toEqual({ web: 2, worker: 1 });
});

it("returns to the release before a rollback that has failed", async () => {
  const world = await startWorld();
  await world.up([badWeb(1)]);
  for (const version of [2, 3]) await world.up([web(version)]);
  expect((await world.deploy({ action: "rollback", revision: 1 })).phase).toBe("failed");
  await rollback(world);
  expect(versions(world)).toEqual({ web: 3 });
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
  await world.deployer.prepare("shop", randomUUID(), { failed: true }, ADMIN);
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

it("says why it has nothing to do", async () => {
  const world = await atVersion2();
  await world.up([web(3, { act: "fail" })]);
  const { warnings } = await rollback(world);
  expect(warnings).toEqual([expect.stringContaining("undoes only the last deployment")]);
  expect((await rollback(world)).warnings).toEqual([]);
});
