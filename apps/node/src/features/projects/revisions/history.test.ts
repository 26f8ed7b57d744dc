import { renderDefinition } from "@flotilla/units/internal";
import { expect, it, vi } from "vitest";
import { service, startWorld } from "../../../../test/support/deployment-world.js";
import { textOf } from "../../../state/records.js";
import { declarationOf } from "../declaration/index.js";
import { keyOf } from "./revision-store.js";

const web = (version: number, more = {}) => service("web", { version, ...more });
const db = (version: number) => service("db", { version });
const versionsOf = ({ groups }) =>
  groups.map(({ definition }) => Number(/V=(\d+)/.exec(renderDefinition(definition))[1]));
const runningOf = (world) => world.view.records.declaration.get("shop").value.running.groups;
const storedRevision = (world, number: number) =>
  world.store.get(keyOf(world.keys, "project-revisions", "shop", number));

it("stores a revision with its deployment, and records a revert without rewriting it", async () => {
  const world = await startWorld();
  await world.up([db(1), web(1)]);
  const declared = [{ service: "web", profiles: [], exposed: ["81"] }];
  const services = [db(2), service("cache"), web(2, { act: "fail", replicas: 2 })];
  const { id } = await world.submit({ action: "up", services, declared, partial: true });

  const accepted = await storedRevision(world, 2);
  const { modRevision } = world.deployments.get("shop", id);
  const newService = world.view.units.get("shop-cache@1.service");
  expect([accepted.modRevision, newService.modRevision]).toEqual([modRevision, modRevision]);
  const exposed = () => declarationOf("shop", world).applied.services.at(-1).exposed;
  expect(exposed()).toEqual(["81"]);

  expect((await world.finish(id)).phase).toBe("failed");
  expect(await storedRevision(world, 2)).toEqual(accepted);
  const failed = await world.revisions.get("shop", 2);
  expect(failed).toMatchObject({ outcome: "failed", reverted: ["web"] });
  expect(versionsOf(failed.requested)).toEqual([1, 2, 2]);
  expect(versionsOf(failed)).toEqual([1, 2, 1]);
  expect(Object.keys(failed.requested.groups[2].units)).toHaveLength(2);
  expect(runningOf(world)).toMatchObject({ "shop-db@.service": 2, "shop-web@.service": 1 });
  expect(exposed()).toBeUndefined();
});

it("fails a revision whose rollout is reverted after its deployment has ended", async () => {
  const world = await startWorld();
  await world.up([web(1)]);
  const broken = web(2, { act: "fail", lines: "Volume=/srv/new:/data" });
  expect((await world.up([broken], { until: "launched" })).phase).toBe("done");
  const phase = () => world.view.rollouts.get("shop-web@.service").value.phase;
  for (let ticks = 0; phase() !== "reverted" && ticks < 50; ticks++) await world.tick();
  for (let ticks = 0; ticks < 3; ticks++) await world.tick();
  expect([phase(), runningOf(world)]).toEqual(["reverted", { "shop-web@.service": 1 }]);
  expect(await world.revisions.stored("shop")).toMatchObject([
    { revision: 1 },
    { revision: 2, outcome: "failed", reverted: ["web"] },
  ]);
  expect(declarationOf("shop", world).applied.services[0].mounts).toEqual([]);
  expect((await world.plan({ action: "rollback" })).restores).toBe(1);
});

it("lists a revision that has left no change, and continues the one before", async () => {
  const world = await startWorld();
  await world.up([web(1)]);
  await world.up([web(2, { act: "fail" })]);
  expect((await world.revisions.list("shop"))[1]).toMatchObject({ reverted: ["web"] });
  expect((await world.revisions.deployed("shop")).revision).toBe(1);
  expect((await world.up([web(1)])).revision).toBeUndefined();
});

it("makes no revision for a removed service, or for an unchanged up", async () => {
  const world = await startWorld();
  await world.up([db(1), web(1)]);
  await world.deploy({ action: "down", services: ["web"] });
  await world.up([db(1)], { partial: true });
  expect(await world.revisions.known("shop")).toHaveLength(1);
  expect(runningOf(world)).toEqual({ "shop-db@.service": 1 });
});

it("lets no number of changes of replicas push out a release", async () => {
  const world = await startWorld();
  await world.up([web(1)]);
  await world.up([web(2)]);
  for (let change = 0; change < 12; change++) {
    await world.deploy({ action: "scale", replicas: { web: change % 2 } });
  }
  const kept = (await world.revisions.stored("shop")).map(({ revision }) => revision);
  expect(kept).toEqual([1, 2, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14]);
});

it("shows nothing of a large revision if its deployment is not accepted", async () => {
  const world = await startWorld();
  const large = (name: string) =>
    service(name, { lines: `Label=a=${"x".repeat(90)}\n`.repeat(1_000) });
  const services = [..."abcdefgh"].map(large);
  const txn = world.store.txn.bind(world.store);
  const isAcceptance = ({ type, request }) =>
    type === "put" && textOf(request.value).includes('"tasks"');
  const isRecord = (op) =>
    textOf(op.request.key ?? Buffer.of()).startsWith(world.keys.of("deployment", ""));
  const spy = vi
    .spyOn(world.store, "txn")
    .mockImplementation((request) =>
      request.success.some((op) => isRecord(op) && isAcceptance(op))
        ? Promise.reject(new Error("no leader"))
        : txn(request),
    );
  await expect(world.submit({ action: "up", services })).rejects.toThrow("no leader");
  expect(await storedRevision(world, 1)).not.toBeNull();
  expect([(await world.revisions.all("shop")).length, world.view.units.size]).toEqual([0, 0]);

  spy.mockRestore();
  await world.submit({ action: "up", services }, { hold: true });
  expect((await world.revisions.deployed("shop")).requested.groups).toHaveLength(8);
  expect(world.view.units.size).toBe(16);
});
