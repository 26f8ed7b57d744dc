import { createClient } from "@flotilla/client";
import { describe, expect, it } from "vitest";
import { IMAGE, pod, service, startWorld } from "../../../../test/support/deployment-world.js";
import { digestOf } from "../../../../test/support/image-state.js";
import { serve } from "../../../../test/support/serve.js";
import { planRoutes } from "../../../api/plan-routes.js";
import { Router } from "../../../api/router.js";
import { UnitReader } from "../../../api/unit-info.js";
import { unitRoutes } from "../../../api/unit-routes.js";
import { Registry } from "../../../state/writes/registry.js";
import { fileOf } from "../../scaling/instances.js";
import { Scaler } from "../../scaling/scaler.js";
import { DEFAULT_UPDATE } from "../plan/project-state.js";

const DATA = "Volume=shop_data:/data";
const APP = "shop-app@.service";
const NEW_IMAGE = digestOf("2");
const FORCED = { ...DEFAULT_UPDATE, forceRevert: true };
const BROKEN = { version: 2, act: "fail" };
const WAY_BACK = /^to start the previous version .* run flotilla compose -p shop rollback$/;

/** Deploys some services, and then builds another image under their tag. */
async function rebuilt(...services) {
  const world = await startWorld();
  expect((await world.up(services)).phase).toBe("done");
  await world.put("image", NEW_IMAGE, { platforms: [], size: 1 });
  world.tags.base = NEW_IMAGE;
  return world;
}

const oldStarts = ({ events }) => events.filter((event) => /^start .* v1$/.test(event));

describe("a failed update with a new image", () => {
  it.each([
    ["a named volume", DATA],
    ["an anonymous volume", "Volume=/data"],
    ["a path of the machine", "Volume=/tmp/shop:/data"],
  ])("stays deployed on %s, until the rollback that it names", async (_, lines) => {
    const world = await rebuilt(service("app", { lines }));
    const { failure, versions } = await world.up([service("app", { ...BROKEN, lines })]);
    expect(oldStarts(world)).toEqual([]);
    expect(versions).toMatchObject([{ version: "new", digest: NEW_IMAGE, status: "failed" }]);
    expect(failure).toMatchObject({
      code: "rollout-failed",
      message: expect.stringMatching(/not rolled back, because .* the data in \/data$/),
      hint: expect.stringMatching(WAY_BACK),
    });

    expect((await world.deploy({ action: "rollback" })).phase).toBe("done");
    expect(world.events).toContain("up app@1 v1");
  });

  it("offers no rollback that the planner would refuse", async () => {
    const world = await rebuilt(service("app", { lines: DATA }));
    await world.remove("image", IMAGE);
    const { failure } = await world.up([service("app", { ...BROKEN, lines: DATA })]);
    expect(failure.hint).toMatch(/choose a revision .* history$/);
    await expect(world.plan({ action: "rollback" })).rejects.toThrow("cannot restore");
  });

  it("stays deployed on a volume that only the image declares", async () => {
    const world = await rebuilt(service("app"));
    const owner = { unit: "shop-app@1.service", destination: "/var/lib/db" };
    await world.put("volumeCopy", `anon-app@${"a".repeat(16)}/m1`, owner);
    const { failure } = await world.up([service("app", BROKEN)]);
    expect(failure.message).toMatch(/the data in \/var\/lib\/db$/);
    expect(oldStarts(world)).toEqual([]);
  });

  it.each([
    ["has no data", "", {}],
    ["only reads its data", `${DATA}:ro`, {}],
    ["mounts a socket", "Volume=/run/app.sock:/app.sock", {}],
    ["moves to another volume", DATA, { lines: "Volume=shop_next:/data" }],
    ["asks for it", DATA, { update: FORCED }],
  ])("is rolled back if the service %s", async (_, lines, next) => {
    const world = await rebuilt(service("app", { lines }));
    const { services } = await world.up([service("app", { ...BROKEN, lines, ...next })]);
    expect(services).toMatchObject([{ state: "reverted" }]);
    expect(world.events).toContain("up app@1 v1");
  });

  it("leaves the other replicas running, also in a second attempt, and adds no old one", async () => {
    const app = (more = {}) => service("app", { lines: DATA, replicas: 2, ...more });
    const world = await rebuilt(app());
    for (const version of [2, 3]) {
      const { failure, versions } = await world.up([app({ version, act: "fail" })]);
      expect(failure.hint).toMatch(WAY_BACK);
      expect(versions.map((one) => `${one.version} ${one.status}`)).toEqual([
        "new failed",
        "previous healthy",
      ]);
      expect(oldStarts(world)).toEqual([]);
      expect(fileOf("shop-app@.service", world.view).unit.content).toContain(NEW_IMAGE);
    }
  });

  it("is the version of an instance that is started by its name", async () => {
    const world = await rebuilt(service("app", { lines: DATA }));
    await world.up([service("app", { ...BROKEN, lines: DATA })]);
    const { view, models } = world;
    const router = new Router();
    const reader = new UnitReader(view, models, { reason: () => undefined });
    unitRoutes(router, { ...world, reader, registry: new Registry(world) });
    planRoutes(router, { view, models, strategy: "least-units" });
    const api = createClient({ endpoints: [(await serve(router)).url] });

    const name = "shop-app@3.service";
    const { units } = await api.plan({ units: [{ name, desired: "launched" }] });
    expect(units[0].after.hash).toBe(view.units.get("shop-app@1.service").value.hash);
    await api.put(name, { desired: "inactive" });
    expect(world.files()[name]).toContain(NEW_IMAGE);
  });

  it.each([
    ["destroy", (world, name) => new Registry(world).destroy(name)],
    [
      "scale",
      (world, name) =>
        new Scaler(world).apply({ template: APP, plan: { start: [], remove: [name] } }),
    ],
  ])("outlasts its last instance after %s, until a rollback", async (_, remove) => {
    const world = await rebuilt(service("app", { lines: DATA }));
    await world.up([service("app", { ...BROKEN, lines: DATA })]);
    await remove(world, "shop-app@1.service");
    expect(fileOf(APP, world.view).unit.content).toContain(NEW_IMAGE);

    expect((await world.deploy({ action: "rollback" })).phase).toBe("done");
    expect(world.files()["shop-app@1.service"]).not.toContain(NEW_IMAGE);
    await remove(world, "shop-app@1.service");
    expect(fileOf(APP, world.view).unit.content).not.toContain(NEW_IMAGE);
  });

  it("outlasts the rm of its instance beside an earlier replica", async () => {
    const app = (more = {}) => service("app", { lines: DATA, replicas: 2, ...more });
    const world = await rebuilt(app());
    await world.up([app(BROKEN)]);
    const units = Object.keys(world.files()).filter((name) =>
      world.files()[name].includes(NEW_IMAGE),
    );
    await world.deploy({ action: "stop" });
    await world.deploy({ action: "rm", units });
    expect(world.view.units.has(units[0])).toBe(false);
    expect(fileOf(APP, world.view).unit.content).toContain(NEW_IMAGE);
  });

  it("is judged for each container of a pod", async () => {
    const world = await rebuilt(pod({ web: {}, db: { lines: DATA } }));
    const { failure } = await world.up([pod({ web: BROKEN, db: { lines: DATA } })]);
    expect(failure.message).toMatch(/the data in \/data$/);
  });
});

it("rolls back a service that keeps its image", async () => {
  const world = await startWorld();
  await world.up([service("app", { lines: DATA })]);
  const { services } = await world.up([service("app", { ...BROKEN, lines: DATA })]);
  expect(services).toMatchObject([{ state: "reverted" }]);
});

describe("a new container that could not be prepared", () => {
  /** Deploys the services. The machine reports that the new `app` has failed before its program ran. */
  async function upUnprepared(world, services) {
    const { id } = await world.submit({ action: "up", services });
    world.events.length = 0;
    return world.finish(id, async () => {
      const state = world.view.states.get("shop-app@1.service").get("m1").value;
      if (state.active !== "failed") return;
      await world.put("state", "shop-app@1.service/m1", { ...state, container: { loadedAt: 0 } });
    });
  }

  it("is rolled back, because it could not write", async () => {
    const world = await rebuilt(service("app", { lines: DATA }));
    const { services } = await upUnprepared(world, [service("app", { ...BROKEN, lines: DATA })]);
    expect(services).toMatchObject([{ state: "reverted" }]);
  });

  it("stays deployed if a job has migrated its volume", async () => {
    const migrate = (version) => service("migrate", { version, job: true, lines: DATA });
    const settings = { lines: DATA, needs: { migrate: "completed" } };
    const world = await rebuilt(migrate(1), service("app", settings));
    const next = [migrate(2), service("app", { ...BROKEN, ...settings })];
    expect((await upUnprepared(world, next)).failure.hint).toMatch(WAY_BACK);
    expect(oldStarts(world)).toEqual([]);
  });
});

describe.each([
  ["joins a pod", (app) => [[pod({ web: {}, app })], {}]],
  ["is retired for a successor", (app) => [[service("next", app)], { retire: ["app"] }]],
])("a service that %s with a failing image", (_, change) => {
  it("does not return to its data", async () => {
    const world = await rebuilt(service("web"), service("app", { lines: DATA }));
    const { failure } = await world.up(...change({ ...BROKEN, lines: DATA }));
    expect(failure.message).toMatch(/cannot be rolled back: .* the data in \/data$/);
    expect(failure.hint).toMatch(WAY_BACK);
    expect(world.events).not.toContain("start app@1 v1");

    expect((await world.deploy({ action: "rollback" })).phase).toBe("done");
    expect(world.events).toContain("up app@1 v1");
  });

  it.each([
    ["the image is the same", { lines: DATA }, false, undefined],
    ["the new one does not mount it", {}, true, undefined],
    ["the request asks for it", { lines: DATA }, true, FORCED],
  ])("returns if %s", async (_, app, isRebuilt, update) => {
    const world = await rebuilt(service("web"), service("app", { lines: DATA }));
    if (!isRebuilt) world.tags.base = digestOf("1");
    const [services, more] = change({ ...BROKEN, ...app });
    const wanted = services.map((one) => ({ ...one, ...(update && { update }) }));
    expect((await world.up(wanted, more)).failure.message).toMatch(/it was rolled back/);
    expect(world.events).toContain("start app@1 v1");
  });
});
