import { renderDefinition } from "@flotilla/units/internal";
import { expect, it, vi } from "vitest";
import { service, startWorld, TENANT } from "../../../../test/support/deployment-world.js";
import { digestOf } from "../../../../test/support/image-state.js";
import { announcementsAfter } from "../../../state/announcements.js";
import { DEFAULT_UPDATE } from "../plan/project-state.js";

const DATA = "Volume=shop_data:/data";
const at = (version: number, names: string, more = {}) =>
  names.split(" ").map((name) => service(name, { version, ...more }));
const broken = (version: number) => service("worker", { version, act: "fail" });

function versions(world) {
  const containers = world.reader.units("shop").filter(({ role }) => role === "container");
  return containers
    .map(({ service, definition, desired }) => {
      const version = /V=(\d+)/.exec(renderDefinition(definition))[1];
      return `${service} ${version}${desired === "launched" ? "" : " stopped"}`;
    })
    .sort();
}

/** Runs an atomic `up` that fails, and its rollback. */
async function failAtomically(world, services, more = {}) {
  const { phase, undo } = await world.up(services, { atomic: true, ...more });
  expect(phase).toBe("failed");
  return { undo, rollback: undo.deployment && (await world.finish(undo.deployment)) };
}

async function withNewImage(services) {
  const world = await startWorld();
  await world.put("volume", "shop_data", { machine: "m1", machineName: "m1", id: "0".repeat(16) });
  await world.up(services);
  world.tags.base = digestOf("2");
  await world.put("image", world.tags.base, { platforms: [], size: 1 });
  return world;
}

it("returns changed, added, removed and scaled services, and leaves the others alone", async () => {
  const world = await startWorld();
  await world.up(at(1, "web worker old idle"));
  await world.deploy({ action: "stop", services: ["idle"] });
  const services = [...at(2, "web", { replicas: 2 }), ...at(2, "new"), broken(2)];
  const { undo, rollback } = await failAtomically(world, services, { remove: ["old"] });
  expect([undo.revision, undo.kept, rollback.phase]).toEqual([1, [], "done"]);
  expect(versions(world)).toEqual(["idle 1 stopped", "old 1", "web 1", "worker 1"]);
});

it("holds the project for its rollback, which a new leader submits after an interruption", async () => {
  const world = await startWorld();
  for (const version of [1, 2]) await world.up(at(version, "web worker"));
  const { undo } = await world.up([...at(3, "web"), broken(3)], { atomic: true });
  await expect(world.up(at(4, "web"))).rejects.toMatchObject({ code: "deployment-in-progress" });

  vi.spyOn(world.deployments, "update").mockRejectedValueOnce(new Error("power cut"));
  await world.tick();
  expect(world.info(undo.deployment).phase).toBe("preparing");
  await world.changeLeader();
  expect((await world.finish(undo.deployment)).phase).toBe("done");
  expect(versions(world)).toEqual(["web 2", "worker 2"]);

  // As in `up --atomic || rollback`.
  expect((await world.plan({ action: "rollback" })).restores).toBe(2);
});

it("keeps a new image that may have migrated its data, and what that needs", async () => {
  const world = await withNewImage([...at(1, "web", { lines: DATA }), ...at(1, "api worker")]);
  const web = service("web", { version: 2, lines: DATA, needs: { cache: "started" } });
  const { undo, rollback } = await failAtomically(world, [web, ...at(2, "cache api"), broken(2)]);
  expect(undo.kept).toEqual([
    { service: "web", reason: "a newer image may have migrated the data in /data" },
    { service: "cache", reason: "web needs it" },
  ]);
  expect(rollback.phase).toBe("done");
  expect(versions(world)).toEqual(["api 1", "cache 2", "web 2", "worker 1"]);
  expect(world.events).not.toContain("start web@1 v1");
  expect(announcementsAfter(world.view, 0).at(-1).what).toBe(
    "admin has rolled it back to revision 1, except for web, cache",
  );

  await world.deploy({ action: "rollback" });
  expect(versions(world)).toEqual(["api 1", "web 1", "worker 1"]);
});

it("announces no rollback if the only changed service keeps its version", async () => {
  const world = await withNewImage(at(1, "web", { lines: DATA }));
  await failAtomically(world, at(2, "web", { lines: DATA, act: "fail" }));
  expect(versions(world)).toEqual(["web 2"]);
  expect(announcementsAfter(world.view, 0).map(({ code }) => code)).toEqual(["release-failed"]);
});

it("returns a service with data if its failure_action asks for that", async () => {
  const settings = { lines: DATA, update: { ...DEFAULT_UPDATE, forceRevert: true } };
  const world = await withNewImage([...at(1, "web", settings), ...at(1, "worker")]);
  await failAtomically(world, [...at(2, "web", settings), broken(2)]);
  expect(versions(world)).toEqual(["web 1", "worker 1"]);
});

it("undoes nothing if a removed service would start on the data of its successor", async () => {
  const world = await withNewImage([...at(1, "db", { lines: DATA }), ...at(1, "worker")]);
  const services = [...at(2, "store", { lines: DATA }), broken(2)];
  const { undo } = await failAtomically(world, services, { remove: ["db"] });
  expect(undo).toEqual({ kept: [], reason: expect.stringMatching(/^db cannot return: a newer/) });
  expect(versions(world)).toEqual(["store 2", "worker 1"]);
});

it("does not return to an image whose data an earlier failed up may have migrated", async () => {
  const world = await withNewImage([...at(1, "db", { lines: DATA }), ...at(1, "worker")]);
  await world.up([...at(2, "db", { lines: DATA }), broken(2)]);
  const { undo } = await failAtomically(world, [broken(3)], { remove: ["db"] });
  expect(undo).toEqual({ kept: [], reason: expect.stringMatching(/^db cannot return: a newer/) });
});

it("reports a rollback that is refused, and frees the project", async () => {
  const world = await withNewImage(at(1, "web"));
  await world.remove("image", digestOf("1"));
  const { rollback } = await failAtomically(world, [...at(2, "web"), broken(2)]);
  expect(rollback.failure.message).toMatch(/cannot restore revision 1.*no longer exists/);
  expect((await world.up(at(3, "web"))).phase).toBe("done");
});

it("rolls back with the rights of its author", async () => {
  const world = await startWorld();
  await world.up(at(1, "web"));
  const submit = vi.spyOn(world.deployer, "submit");
  const request = { action: "up", services: [broken(2)], atomic: true };
  const { id } = await world.submit(request);
  await world.deployments.update("shop", id, (known) => ({
    ...known,
    atomic: { isLimited: true },
  }));
  await world.finish((await world.finish(id)).undo.deployment);
  expect(submit.mock.lastCall[3]).toMatchObject({ role: "deploy", project: TENANT.project });
});

it("has nothing to return to at first, and must wait for its services", async () => {
  const world = await startWorld();
  const { undo } = await failAtomically(world, [broken(1)]);
  expect(undo).toEqual({ kept: [], reason: "no earlier deployment has succeeded" });
  const unawaited = world.up(at(2, "web"), { atomic: true, until: "started" });
  await expect(unawaited).rejects.toThrow("must wait");
});
