import { expect, it } from "vitest";
import { pod, service, startWorld, TENANT } from "../../../../test/support/deployment-world.js";
import { digestOf } from "../../../../test/support/image-state.js";

const scale = (replicas, more = {}) => ({ action: "scale", replicas, ...more });
const started = ({ events }) => events.filter((event) => event.startsWith("start "));

async function startShop() {
  const world = await startWorld();
  await world.up([service("db"), service("web", { needs: { db: "healthy" } })]);
  return world;
}

it("adds replicas with the deployed image, although its tag has moved", async () => {
  const world = await startShop();
  world.tags.base = digestOf("2");
  expect(await world.deploy(scale({ web: 3 }))).toMatchObject({ phase: "done", action: "up" });
  expect(started(world)).toEqual(["start web@2 v1", "start web@3 v1"]);
  const files = world.files();
  expect(files["shop-web@3.service"]).toBe(files["shop-web@1.service"]);
});

it("makes a revision, which a rollback undoes", async () => {
  const world = await startShop();
  await world.deploy(scale({ web: 0 }));
  expect(world.files()).not.toHaveProperty(["shop-web@1.service"]);
  expect((await world.revisions.known("shop")).at(-1)).toMatchObject({ revision: 2, cause: "up" });
  await world.deploy({ action: "rollback" });
  expect(started(world)).toEqual(["start web@1 v1"]);
});

it("starts stopped dependencies, unless the request excludes them", async () => {
  const world = await startShop();
  await world.deploy({ action: "stop", services: ["db"] });
  const { services } = await world.plan(scale({ web: 2 }, { dependencies: false }));
  expect(services.map((each) => each.service)).toEqual(["web"]);
  await world.deploy(scale({ web: 2 }));
  expect(started(world)).toContain("start db@1 v1");
});

it("refuses what an up refuses, and leaves no failed deployment", async () => {
  const world = await startWorld();
  await world.up([service("db", { lines: "ContainerName=notes-db" })]);
  await expect(world.deploy(scale({ db: 2 }))).rejects.toThrow("notes-db");
  await expect(world.deploy(scale({ cache: 2 }))).rejects.toThrow("has no deployed service cache");
  expect(world.deployments.list("shop")).toHaveLength(1);
});

it("confines a limited caller's replicas", async () => {
  const world = await startWorld();
  await world.up([service("web", { lines: "Volume=/etc:/host:ro" })]);
  const scaling = world.deploy(scale({ web: 2 }), { caller: TENANT });
  await expect(scaling).rejects.toMatchObject({ code: "not-allowed" });
});

it("scales a pod by its owner", async () => {
  const world = await startWorld();
  await world.up([pod({ vpn: {}, app: {} })]);
  await expect(world.plan(scale({ app: 2 }))).rejects.toMatchObject({ hint: "scale vpn" });
  expect((await world.plan(scale({ vpn: 2 }))).services).toContainEqual(
    expect.objectContaining({ service: "vpn", action: "scale" }),
  );
});
