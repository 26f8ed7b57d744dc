import { describe, expect, it } from "vitest";
import { service, startWorld } from "../../../../test/support/deployment-world.js";

const db = (version: number, more = {}) => service("db", { version, ...more });
const bad = db(2, { act: "fail" });
const target = async (world) => (await world.plan({ action: "rollback" })).restores;
const unconfirmed = async (world) =>
  (await world.revisions.list("shop")).map((one) => one.unconfirmed?.join() ?? "");
async function settle(world) {
  for (let ticks = 0; ticks < 20; ticks++) await world.tick();
}

describe("rollback passes over a version that was never seen to work", () => {
  it("after an update that was not awaited has reverted", async () => {
    const world = await startWorld();
    await world.up([db(1)]);
    const hangs = db(2, { act: "migrate", lines: "Volume=shop_data:/data" });
    expect((await world.up([hangs], { until: "started", deadlineMs: 5_000 })).phase).toBe("done");
    await settle(world);
    const revisions = await world.revisions.list("shop");
    expect(revisions.map(({ outcome }) => outcome)).toEqual([undefined, "failed"]);
    expect(await target(world)).toBe(1);
    await world.up([db(3)]);
    await world.deploy({ action: "rollback" });
    expect(world.events).toContain("up db@1 v1");
  });

  it("if it was only created", async () => {
    const world = await startWorld();
    await world.up([db(1)]);
    await world.up([bad], { until: "created" });
    await world.up([db(3)]);
    expect(await target(world)).toBe(1);
  });

  it("if it has only created a new service", async () => {
    const world = await startWorld();
    await world.up([service("web")]);
    await world.up([bad], { until: "created" });
    await world.up([db(3, { act: "fail" })]);
    expect(await target(world)).toBe(1);
  });

  it("if nothing was started before an up that has failed", async () => {
    const world = await startWorld();
    const created = { until: "created", declared: [{ service: "db", profiles: [] }] };
    await world.up([service("old"), bad], created);
    await world.up([bad], { ...created, remove: ["old"] });
    await world.up([db(3, { act: "fail" })]);
    expect(await unconfirmed(world)).toEqual(["db,old", "db", "db"]);
    await expect(target(world)).rejects.toThrow("a version of db that is not known to work");
  });

  it("if it was created, and the up that started it has failed", async () => {
    const world = await startWorld();
    await world.up([db(1)]);
    await world.up([bad], { until: "created" });
    expect((await world.up([bad])).phase).toBe("failed");
    expect(await target(world)).toBe(1);
  });

  it("if an up of another service has inherited it", async () => {
    const world = await startWorld();
    await world.up([service("web")]);
    await world.up([bad]);
    await world.up([service("web", { version: 2 })]);
    await world.up([db(3)]);
    expect(await target(world)).toBe(1);
  });

  it("if its deployment was cancelled, and the old containers still ran at the next up", async () => {
    const world = await startWorld();
    await world.up([db(1)]);
    const { id } = await world.submit({ action: "up", services: [bad] });
    await world.tick();
    await world.deployer.cancel("shop", id);
    await world.up([db(3)]);
    expect((await world.revisions.list("shop"))[1].outcome).toBe("cancelled");
    expect(await target(world)).toBe(1);
  });
});

describe("rollback returns", () => {
  it.each(["started", "created"])("to a version that came up after it was %s", async (until) => {
    const world = await startWorld();
    await world.up([db(1)]);
    await world.up([db(2)], { until });
    await world.deploy({ action: "start" });
    await settle(world);
    await world.deploy({ action: "stop" });
    await world.up([db(3)]);
    expect(await target(world)).toBe(2);
  });

  it("to a revision with a tool that has never worked", async () => {
    const world = await startWorld();
    await world.up([bad], { declared: [{ service: "db", profiles: ["tools"] }] });
    await world.up([service("web")]);
    await world.up([service("web", { version: 2 })]);
    expect(await unconfirmed(world)).toEqual(["db", "db", "db"]);
    expect(await target(world)).toBe(2);
  });

  it("to a revision with a service that has no replicas", async () => {
    const world = await startWorld();
    await world.up([service("web"), db(1, { replicas: 0 })]);
    await world.up([service("web"), db(2)]);
    expect(await target(world)).toBe(1);
  });
});
