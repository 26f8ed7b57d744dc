import { expect, it } from "vitest";
import { service, startWorld } from "../../../../test/support/deployment-world.js";
import { DeploymentController } from "./deployment-controller.js";

const DB = "shop-db@1.service";
const web = (version: number) => service("web", { version, needs: { db: "started" } });
const failureOf = ({ services }) => services.find((one) => one.service === "web").failure;

/** Lets seconds pass in which the machine does nothing. */
async function lead(world, seconds: number) {
  let ms = 0;
  const controller = new DeploymentController({ ...world, now: () => ms });
  for (; ms < seconds * 1_000; ms += 1_000) await controller.run(world.leadership());
}

it("leaves a service running while its dependency has no machine", async () => {
  const world = await startWorld();
  const db = service("db", { lines: "[X-Fleet]\nMachineMetadata=disk=big" });
  await world.up([db, web(1)]);
  await world.remove("schedule", DB);
  await world.remove("state", `${DB}/m1`);
  const { id } = await world.submit({ action: "up", services: [db, web(2)] });
  await lead(world, 13);
  expect(failureOf(world.info(id)).message).toMatch(
    /waits for db to start, but db cannot be placed/,
  );
  expect(world.view.rollouts.size).toBe(0);
});

it("waits for containers and dependencies without a machine while one is only slow", async () => {
  const world = await startWorld();
  const db = service("db", { lines: "[X-Fleet]\nMachineMetadata=disk=big" });
  await world.up([db, web(1)]);
  await world.remove("schedule", DB);
  await world.remove("state", `${DB}/m1`);
  const cache = service("cache", { lines: "[X-Fleet]\nMachineMetadata=disk=big" });
  const { id } = await world.submit({ action: "up", services: [db, web(2), cache] });
  const failures = () => world.info(id).services.flatMap(({ failure }) => failure?.message ?? []);

  world.planner.slowMachines = () => ["m2"];
  await lead(world, 40);
  expect(failures()).toEqual([]);

  world.planner.slowMachines = () => [];
  await lead(world, 15);
  expect(failures().join()).toMatch(/cannot be placed/);
});

it("fails at once for a dependency that is stopped, which a rollback starts", async () => {
  const world = await startWorld();
  await world.up([service("db"), web(1)]);
  await world.up([service("db"), web(2)]);
  await world.deploy({ action: "stop", services: ["db"] });
  const { id } = await world.submit({ action: "up", services: [web(3)] });
  await world.tick();
  expect(failureOf(world.info(id))).toMatchObject({
    message: "cannot update web: it waits for db to start, but db is not running",
    hint: "in the project's directory, run flotilla compose -p shop up db first",
  });
  await world.deploy({ action: "rollback", revision: 1 });
  expect(world.events).toEqual(expect.arrayContaining(["up db@1 v1", "up web@1 v1"]));
});

it("also names the rollback if a dependency has failed", async () => {
  const world = await startWorld();
  await world.up([service("web")]);
  await world.up([service("migrate", { job: true, act: "fail" })]);
  const next = service("web", { version: 2, needs: { migrate: "completed" } });
  expect(failureOf(await world.up([next]))).toMatchObject({
    message: "cannot update web: it waits for migrate to complete, but migrate has failed",
    hint: expect.stringMatching(/flotilla compose -p shop rollback --dry-run shows/),
  });
});

it("fails a first start at once that waits for a service which is not running", async () => {
  const world = await startWorld();
  const { id } = await world.submit({ action: "up", services: [web(1)] });
  const held = { hash: "", launched: false, load: "loaded", active: "inactive", sub: "dead" };
  await world.put("schedule", "shop-web@1.service", { machine: "m1", reason: "" });
  await world.put("state", "shop-web@1.service/m1", {
    ...held,
    mainPid: 0,
    restarts: 0,
    changedAt: 0,
  });
  await lead(world, 2);
  expect(failureOf(world.info(id)).message).toMatch(/^cannot start web: it waits for db to start/);
});
