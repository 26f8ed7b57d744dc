import { waitFor } from "@flotilla/test-support";
import { describe, expect, it } from "vitest";
import { shop, startCheckpointWorld } from "../../../../test/support/checkpoint-world.js";
import { IMAGE, service } from "../../../../test/support/deployment-world.js";
import { digestOf } from "../../../../test/support/image-state.js";
import { retainedReferences } from "../../../state/data/retained.js";
import { planDeployment } from "../plan/index.js";
import { withFill } from "./index.js";

const ROLLBACK = { action: "rollback", data: true };
const thrice = (content: string) => [content, content, content];

async function deployed() {
  const world = await startCheckpointWorld();
  await world.up(shop(1));
  world.write("one");
  return world;
}

async function upgraded(more = {}) {
  const world = await deployed();
  await world.up(shop(2, more), { checkpoint: true });
  world.write("two");
  return world;
}

describe("a checkpoint", () => {
  it("holds all data from one instant, before any new container starts", async () => {
    const world = await deployed();
    world.hooks.around = (_, work) => {
      expect(world.events).toEqual([]);
      return work();
    };
    const { plan, ...info } = await world.up(shop(2), { checkpoint: true });
    expect(info).toMatchObject({ phase: "done", data: "done", checkpointOf: 1, revision: 2 });
    expect(
      plan.checkpoint.data.map((one) => `${one.name} ${one.method} ${one.pause} ${one.writers}`),
    ).toEqual([
      "shop_db snapshot freeze db",
      "shop_uploads copy freeze web",
      "/srv/notes copy freeze web",
    ]);
    const files = [...world.disks.m1.values(), ...world.disks.m2.values()];
    expect([files, world.paused.size]).toEqual([Array(6).fill("one"), 0]);
    expect((await world.revisions.list("shop"))[0].checkpoint).toMatchObject({ sizeBytes: 300 });
  });

  it("announces no pause of a stopped service", async () => {
    const world = await deployed();
    await world.put("desired", "shop-web@1.service", { state: "loaded" });
    const { checkpoint } = await world.plan({ action: "up", services: shop(2), checkpoint: true });
    expect(checkpoint.data.map(({ writers }) => writers)).toEqual([["db"], [], []]);
  });

  it("says what it leaves out, and why there is none", async () => {
    const world = await startCheckpointWorld();
    await world.addVolume("outside", "m1", {}, null);
    await world.addVolume("shop_library", "m1", { path: "/home/me/library" });
    await world.addVolume("shop_inner", "m1", { path: "/srv/notes/inner" });
    const lines =
      "Volume=outside:/a\nVolume=shop_library:/b:ro\nVolume=shop_inner:/c\nVolume=/tmp/x:/d";
    const services = [...shop(1), service("extra", { lines })];
    const first = await world.up(services, { checkpoint: true });
    expect([first.data, first.plan.checkpoint.reason]).toEqual([
      undefined,
      "the project has no revision yet",
    ]);
    const content = "[Container]\nImage=localhost/base\nVolume=shop_db:/data\n";
    await world.put("unit", "writer.service", { content, hash: "writer" });
    // Another unit writes to shop_db, so a checkpoint has that only on request.
    const checkpointPolicy = { exclude: ["shop_uploads"], include: ["shop_db"] };
    const { checkpoint } = await world.plan({
      action: "up",
      services,
      checkpoint: true,
      checkpointPolicy,
    });
    expect(checkpoint.data).toMatchObject([
      { name: "shop_db", writers: ["db", "writer.service"] },
      { name: "/srv/notes", writers: ["extra", "web"] },
    ]);
    expect(
      Object.fromEntries(checkpoint.omitted.map(({ name, reason }) => [name, reason])),
    ).toEqual({
      outside: "it is external",
      shop_library: "no container writes to it",
      shop_uploads: "it has checkpoint: false",
      "/tmp/x": "it is a path for configuration or temporary files",
    });
  });

  it("is automatic for a new image, and the oldest goes only after a success", async () => {
    const world = await deployed();
    await world.up(shop(2), { checkpointPolicy: { keep: 2 } });
    expect(await world.history()).toEqual(["1", "2"]);
    for (const [digit, act] of [
      ["2", "serve"],
      ["3", "serve"],
      ["4", "fail"],
      ["5", "serve"],
    ]) {
      world.tags.base = digestOf(digit);
      await world.put("image", world.tags.base, { platforms: [], size: 1 });
      await world.up(shop(2, { act }));
      if (act === "fail")
        expect((await world.history()).slice(1)).toEqual([
          "2 checkpoint",
          "3 checkpoint",
          "4 checkpoint",
          "5 failed",
        ]);
    }
    expect((await world.history()).slice(1)).toEqual([
      "2",
      "3",
      "4 checkpoint",
      "5 failed checkpoint",
      "6",
    ]);
    expect(world.leftovers()).toEqual([]);
  });

  it("keeps its revision beyond the last ten, until down -v", async () => {
    const world = await upgraded();
    for (let version = 3; version < 14; version++)
      await world.up([service("note", { version })], { until: "created" });
    // Revision 2 stays too, because it is the last one that has worked.
    expect((await world.history()).slice(0, 3)).toEqual(["1 checkpoint", "2", "4"]);
    expect((await world.deploy({ action: "down" })).plan.dropsCheckpoints).toBeUndefined();
    expect([...retainedReferences(world.view)]).toEqual([[`image:${IMAGE}`, "shop"]]);
    await world.deploy({ ...ROLLBACK, revision: 1 });
    expect([world.versions(), world.data()]).toEqual([[1, 1], thrice("one")]);
    expect((await world.deploy({ action: "down", volumes: [] })).plan.dropsCheckpoints).toEqual([
      1, 13,
    ]);
    expect([...retainedReferences(world.view)]).toEqual([]);
    expect([world.view.records.checkpoint.size, world.leftovers()]).toEqual([0, []]);
  });

  it("is refused while a machine with data is down", async () => {
    const world = await deployed();
    await world.remove("machine", "m2");
    await expect(world.up(shop(2), { checkpoint: true })).rejects.toThrow(
      "shop_db is on m2, which is down",
    );
  });

  it("fills the new volumes of another project, and leaves the source as it is", async () => {
    const world = await upgraded();
    for (const [revision, content] of [
      [undefined, "two"],
      [1, "one"],
    ]) {
      const volumes = {
        shop_db: `try${content}_db`,
        "/srv/notes": `try${content}_notes`,
        shop_gone: "try_gone",
      };
      const empty = planDeployment({ action: "up", services: [] }, { project: "shop", units: [] });
      const program = withFill(empty, { source: "shop", revision, volumes }, world);
      expect(program.plan.checkpoint.omitted.map(({ name }) => name)).toEqual(["shop_gone"]);
      if (!revision)
        expect(program.plan.checkpoint.data.map(({ pause }) => pause)).toEqual([
          "freeze",
          "freeze",
        ]);
      const tasks = program.tasks.map((task) => ({ ...task, state: "waiting", step: 0 }));
      const record = { action: "up", author: "", at: 0, warnings: [], tasks, phase: "running" };
      const stored = await world.deployments.reserve("shop", content, record, {});
      await world.deployments.saveProgram(stored, program);
      expect((await world.finish(content)).phase).toBe("done");
      for (const name of [`try${content}_db`, `try${content}_notes`]) {
        const { machine, id } = world.view.records.volume.get(name).value;
        expect(world.disks[machine].get(`${name}@${id}`)).toBe(content);
      }
    }
    expect([world.data(), world.leftovers(), await world.history()]).toEqual([
      thrice("two"),
      [],
      ["1 checkpoint", "2"],
    ]);
  });
});

describe("a rollback with data", () => {
  it("restores code and data, and can be undone", async () => {
    const world = await upgraded();
    const { plan, checkpointOf, phase } = await world.deploy(ROLLBACK);
    expect([phase, plan.restores, plan.restoresData.data.length]).toEqual(["done", 1, 3]);
    expect([world.versions(), world.data()]).toEqual([[1, 1], thrice("one")]);
    expect((await world.revisions.list("shop")).map((one) => one.withData)).toEqual([
      undefined,
      undefined,
      true,
    ]);
    world.write("three");
    await world.deploy({ ...ROLLBACK, revision: checkpointOf });
    expect([world.versions(), world.data()]).toEqual([[2, 2], thrice("two")]);
    await world.deploy(ROLLBACK);
    expect([world.versions(), world.data()]).toEqual([[1, 1], thrice("three")]);
  });

  it("restores the data after an update that was reverted by itself", async () => {
    const world = await deployed();
    const [, web] = shop(2, { act: "fail" });
    const { services } = await world.up([web], { checkpoint: true });
    expect(services).toMatchObject([{ service: "web", state: "reverted" }]);
    expect(services[0].wasHealthy).toBeUndefined();
    world.write("migrated");
    expect(await world.history()).toEqual(["1 checkpoint", "2 failed"]);
    await world.deploy(ROLLBACK);
    expect([world.versions(), world.data()]).toEqual([[1, 1], thrice("one")]);
  });

  it("takes over from an update that hangs, and removes the services that it added", async () => {
    const world = await deployed();
    const services = [...shop(2, { act: "migrate" }), service("added")];
    const { id } = await world.submit({ action: "up", services, checkpoint: true });
    while (!world.events.includes("start web@1 v2")) await world.tick();
    world.write("half");
    expect((await world.deploy(ROLLBACK)).phase).toBe("done");
    expect(world.info(id).services.map((one) => one.wasHealthy)).toEqual([true, undefined, true]);
    expect([world.versions(), world.data()]).toEqual([[1, 1], thrice("one")]);
    expect(Object.keys(world.files()).join()).not.toContain("added");
    expect(await world.history()).toEqual(["1 checkpoint", "2 cancelled checkpoint", "3"]);
  });

  it("leaves the data of an attempt alone if the store was restored from during it", async () => {
    const world = await upgraded();
    await world.deploy(ROLLBACK);
    const [id, { value }] = [...world.view.records.checkpoint].at(-1);
    const targets = value.parts.map((source) => ({ source, name: source.name }));
    const term = world.leadership() + 1_000;
    await world.put("checkpoint", id, {
      ...value,
      state: "taking",
      term,
      staged: { from: id, targets },
    });
    await world.tick();
    await world.tick();
    expect([world.view.records.checkpoint.has(id), world.data()]).toEqual([false, thrice("one")]);
  });

  it("gives up on a machine that goes down without closing its connection", async () => {
    const world = await upgraded();
    world.hooks.around = async (name, work) => {
      if (name !== "stage m2") return work();
      await world.remove("machine", "m2");
      await waitFor("the failure", () => world.isPreparing() === false);
    };
    const { failure } = await world.deploy(ROLLBACK);
    expect(failure.message).toMatch(/m2 is down or does not answer; nothing was changed$/);
    expect([world.versions(), world.data()]).toEqual([[2, 2], thrice("two")]);
  });

  it("never goes back further than the previous revision unasked", async () => {
    const world = await upgraded();
    await world.up(shop(3));
    await expect(world.plan(ROLLBACK)).rejects.toMatchObject({
      message: "revision 2 of project shop has no checkpoint",
      hint: expect.stringContaining("has one: 1;"),
    });
  });

  it.for([ROLLBACK, { action: "up", services: shop(3), checkpoint: true }])(
    "stops nothing if a volume was moved while the $action waited",
    async (request) => {
      const world = await upgraded();
      const { id } = await world.submit(request);
      world.disks.m1.set(`shop_db@${world.view.records.volume.get("shop_db").value.id}`, "two");
      await world.addVolume("shop_db", "m1");
      const requests: string[] = [];
      world.hooks.around = (name, work) => {
        requests.push(name);
        return work();
      };
      const { failure } = await world.finish(id, () => expect(world.versions()).toEqual([2, 2]));
      expect(failure).toMatchObject({
        message: expect.stringContaining("volume shop_db was moved, replaced or removed meanwhile"),
        hint: "run the command again",
      });
      expect(requests).toEqual([]);
    },
  );

  it.for(["a container is started", "a volume fails over", "it is cancelled"])(
    "changes nothing if %s meanwhile",
    async (event) => {
      const world = await upgraded();
      const { id } = await world.submit(ROLLBACK);
      world.hooks.around = async (name, work) => {
        if (name !== "stage m2") return work();
        expect([world.isBlocked("db", "m2"), world.isBlocked("web", "m1")]).toEqual([true, true]);
        const home = world.view.records.volume.get("shop_db").value;
        if (event.includes("started"))
          await world.put("desired", "shop-web@1.service", { state: "launched" });
        else if (event.includes("cancelled")) await world.deployer.cancel("shop", id);
        else {
          world.disks.m1.set(`shop_db@${home.id}`, "two");
          await world.addVolume("shop_db", "m1");
        }
        return work();
      };
      expect(await world.finish(id)).toMatchObject({
        data: "failed",
        phase: event.includes("cancelled") ? "cancelled" : "failed",
      });
      expect([world.versions(), world.data(), world.leftovers()]).toEqual([
        [2, 2],
        thrice("two"),
        [],
      ]);
      expect((await world.history()).slice(0, 2)).toEqual(["1 checkpoint", "2"]);
      expect((await world.revisions.deployed("shop")).revision).toBe(2);
    },
  );
});

describe("revisions that did not succeed", () => {
  it("are marked, and a rollback passes over them", async () => {
    const world = await deployed();
    const { id } = await world.submit({ action: "up", services: shop(2, { act: "fail" }) });
    await world.tick();
    await world.deployer.cancel("shop", id);
    await world.up([service("job", { act: "fail", job: true })]);
    await world.up(shop(3), { remove: ["job"] });
    expect(await world.history()).toEqual(["1", "2 cancelled", "3 failed", "4"]);
    expect((await world.plan({ action: "rollback" })).restores).toBe(1);
  });

  it("keep the mark, although their services have come up after all", async () => {
    const world = await deployed();
    await world.up([service("slow", { act: "migrate" })]);
    expect(await world.history()).toEqual(["1", "2 failed"]);
    while (!world.events.includes("up slow@1 v1")) await world.tick();
    await world.up(shop(2));
    expect(await world.history()).toEqual(["1", "2 failed", "3"]);
    expect((await world.plan({ action: "rollback" })).restores).toBe(1);
  });
});
