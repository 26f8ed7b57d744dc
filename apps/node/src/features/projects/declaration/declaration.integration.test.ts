import { describe, expect, it } from "vitest";
import { shop, startCheckpointWorld } from "../../../../test/support/checkpoint-world.js";
import { service, startWorld } from "../../../../test/support/deployment-world.js";
import { Registry } from "../../../state/writes/registry.js";
import { removeProject } from "../removal.js";
import { declarationOf, listData, loadDeclaration, routesOf, settingsOf } from "./index.js";

const UPDATE = { atOnce: 3, healthyMs: 0, deadlineMs: 60_000, revert: true, surge: false };
const GUARDED = "[X-Flotilla]\nIngress=a.test/admin 80 allow=::1";
const admin = service("admin", { lines: `Volume=/srv/admin:/data\n${GUARDED}` });

const servicesOf = (world) => declarationOf("shop", world).applied.services;
const namesOf = (world) => servicesOf(world).map((one) => one.service);
const stored = (world) => world.view.records.declaration.get("shop")?.value;
const dataOf = (world) =>
  Object.fromEntries(listData("shop", world).map((one) => [one.name, one.state]));

/** Lets the leader make its next pass over the declarations. */
async function pass(world) {
  for (let ticks = 0; ticks < 3; ticks++) await world.tick();
}

/** Removes the project's declaration, and those in its revisions. Its own record gets the settings. */
async function dropDeclarations(world) {
  const prefix = `${world.keys.privatePrefix}project-revisions/`;
  for (const { key, value } of (await world.store.range(prefix, { prefix: true })).kvs) {
    const { spec: _, ...revision } = JSON.parse(Buffer.from(value).toString());
    await world.store.put(key, JSON.stringify(revision));
  }
  const { services, checkpoints: checkpointPolicy } = settingsOf(stored(world).applied);
  const record = { ...world.ownership.project("shop"), services, checkpointPolicy };
  await world.put("project", "shop", record);
  await world.remove("declaration", "shop");
}

describe("a declaration", () => {
  it("has each service's kind, dependencies, mounts and profiles", async () => {
    const world = await startWorld();
    const lines = "Volume=shop_db:/data:subpath=pg\nVolume=/cache\nVolume=/etc/ssl:/ssl:ro";
    const services = [
      service("migrate", { job: true }),
      service("constructor", { lines, needs: { migrate: "completed" }, update: UPDATE }),
    ];
    await world.up(services, { declared: [{ service: "migrate", profiles: ["tools"] }] });
    expect(stored(world).applied.services).toMatchObject([
      {
        service: "constructor",
        kind: "service",
        settings: { update: UPDATE },
        dependsOn: [{ service: "migrate", state: "completed", optional: false }],
        mounts: [
          { data: "volume:_db/pg", target: "/data", writable: true },
          { data: "anonymous:constructor:/cache", target: "/cache", writable: true },
          { data: "path:/etc/ssl", target: "/ssl", writable: false },
        ],
      },
      { service: "migrate", kind: "job", profiles: ["tools"] },
    ]);
    expect((await world.revisions.stored("shop"))[0].spec).toEqual(stored(world).applied);
  });

  it("outlives down, and is not written again while nothing changes", async () => {
    const world = await startWorld();
    await world.up([admin]);
    await world.deploy({ action: "down" });
    await pass(world);
    const { revision } = world.view;
    await world.changeLeader();
    await pass(world);
    expect(world.view.records.declaration.get("shop").modRevision).toBeLessThanOrEqual(revision);
    expect(world.view.units.size).toBe(0);
    expect(listData("shop", world)).toMatchObject([
      { source: { type: "path", path: "/srv/admin", machines: ["m1"] }, state: "declared" },
    ]);
    expect(routesOf(declarationOf("shop", world))).toMatchObject([{ state: "declared" }]);
  });

  it("loses a service only to an up of the whole project whose file lacks it", async () => {
    const world = await startWorld();
    const web = service("web");
    const [onlyWeb, both] = [[{ service: "web" }], [{ service: "web" }, { service: "admin" }]];
    await world.up([web, admin]);
    await world.deploy({ action: "down" });
    await world.up([web], { declared: both });
    await world.up([web], { declared: onlyWeb, partial: true });
    await world.up([service("web", { act: "fail" })], { declared: onlyWeb });
    expect(namesOf(world)).toEqual(["admin", "web"]);
    await world.up([web], { declared: onlyWeb });
    expect(namesOf(world)).toEqual(["web"]);
    expect(dataOf(world)).toEqual({ "/srv/admin": "retired" });
    expect(routesOf(declarationOf("shop", world))).toMatchObject([
      { service: "admin", state: "former", rule: { path: "/admin" } },
    ]);
  });

  it("gives a service its new settings only with its new file", async () => {
    const world = await startWorld();
    const services = (version, update, act) => [
      service("db", { version, update }),
      service("web", { version, update, act, needs: { db: "healthy" } }),
    ];
    await world.up(services(1, { ...UPDATE, atOnce: 1 }, "serve"));
    expect((await world.up(services(2, UPDATE, "fail"))).phase).toBe("failed");
    expect(servicesOf(world).map(({ settings }) => settings.update.atOnce)).toEqual([3, 1]);
  });

  it("lists owned volumes that no file names, and marks external ones", async () => {
    const world = await startCheckpointWorld();
    await world.addVolume("shop_old", "m1");
    await world.addVolume("outside", "m1", {}, null);
    await world.addVolume("unrelated", "m1", {}, null);
    const lines = "Volume=outside:/o\n[X-Flotilla]\nVolumePolicy=outside backup=live";
    await world.up([...shop(1), service("extra", { lines })], {
      checkpointPolicy: { exclude: ["shop_uploads"] },
    });
    const rows = listData("shop", world).map(
      (one) => `${one.name} ${one.state} ${one.capture} ${one.checkpoint} ${one.isExternal}`,
    );
    expect(rows.sort()).toEqual([
      "/srv/notes declared freeze true false",
      "outside declared live true true",
      "shop_db declared freeze true false",
      "shop_old retired stop true false",
      "shop_uploads declared freeze false false",
    ]);
  });

  it("goes with its project", async () => {
    const world = await startWorld();
    await world.up([admin]);
    await world.deploy({ action: "down" });
    await removeProject("shop", world);
    expect(stored(world)).toBeUndefined();
  });
});

describe("an import", () => {
  it("reads a project that is down from its revisions, and writes no unit", async () => {
    const world = await startWorld();
    await world.up([admin]);
    await world.up([service("web", { lines: "Volume=/srv/web:/data", update: UPDATE })], {
      remove: ["admin"],
    });
    await world.deploy({ action: "down" });
    await world.put("sticky", "shop-web@1.service", { machine: "m2", machineName: "m2" });
    await dropDeclarations(world);
    const { declaration } = await loadDeclaration("shop", world);
    expect(declaration).toMatchObject({
      applied: { services: [{ service: "web", settings: { update: UPDATE } }] },
      data: [{ id: "path:/srv/web", pause: "stop", source: { machines: ["m2"] } }],
      formerRoutes: [{ service: "admin", rule: { path: "/admin" } }],
    });
    expect(declaration.applied.services[0]).not.toHaveProperty("profiles");
    await pass(world);
    expect([stored(world), world.view.units.size]).toMatchObject([declaration, 0]);
  });

  it("reads a file that is written directly, and keeps the facts that it cannot state", async () => {
    const world = await startWorld();
    const declared = [{ service: "admin", profiles: ["staff"] }];
    await world.up([service("admin", { update: UPDATE })], { declared });
    await new Registry(world).putUnit(admin.unit, admin.content, "inactive", { replace: true });
    await world.view.refresh();
    const expected = { profiles: ["staff"], settings: { update: UPDATE }, routes: [{ port: 80 }] };
    await pass(world);
    expect(stored(world).applied.services).toMatchObject([expected]);
  });

  it("takes settings that differ from the project's record, and then deletes them there", async () => {
    const world = await startWorld();
    await world.up([service("web", { update: UPDATE })], { checkpointPolicy: { keep: 2 } });
    const record = world.ownership.project("shop");
    expect(record).not.toHaveProperty("checkpointPolicy");
    const services = { "shop-web@.service": { onePerMachine: true } };
    await world.put("project", "shop", { ...record, services, checkpointPolicy: { keep: 5 } });
    await pass(world);
    expect(settingsOf(stored(world).applied)).toMatchObject({ services, checkpoints: { keep: 5 } });
    expect(world.ownership.project("shop")).toEqual(record);
  });

  it("finds the settings in the revisions if the declaration cannot be stored", async () => {
    const world = await startWorld();
    await world.up([admin]);
    const key = world.keys.of("declaration", "shop");
    await world.view.reaches((await world.store.put(key, '{"format":2}')).revision);
    await world.up([service("web", { update: UPDATE })], { checkpointPolicy: { keep: 2 } });
    const { declaration } = await loadDeclaration("shop", world);
    expect(settingsOf(declaration.applied)).toMatchObject({
      services: { "shop-web@.service": { update: UPDATE } },
      checkpoints: { keep: 2 },
    });
  });

  it("leaves a record that cannot be read alone, and its protections still count", async () => {
    const world = await startWorld();
    await world.up([admin]);
    await world.deploy({ action: "down" });
    const key = world.keys.of("declaration", "shop");
    await world.view.reaches((await world.store.put(key, '{"format":2}')).revision);
    const open = service("web", { lines: "[X-Flotilla]\nIngress=a.test 80" });
    const { phase, plan } = await world.up([open], { accept: ["unprotected-route"] });
    await pass(world);
    expect([phase, plan.consequences]).toMatchObject([
      "done",
      [{ message: "a.test/admin loses its protection (allow)" }],
    ]);
    expect(world.view.lookup("declaration", "shop").record.text).toBe('{"format":2}');
  });
});
