import { describe, expect, it, vi } from "vitest";
import { CLAIM_WAIT_MS } from "../../src/state/data/overlap.js";
import { shop } from "../support/checkpoint-world.js";
import { service } from "../support/deployment-world.js";
import { startRestore, withBackups } from "./backups.js";
import { gate, startShop } from "./world.js";

const until = (check: () => unknown) =>
  vi.waitFor(async () => expect(await check()).toBeTruthy(), { timeout: 20_000, interval: 5 });

describe("a backup", { timeout: 60_000 }, () => {
  it("stops nothing for a deployment that began during its first pass, until that has ended", async () => {
    const world = await startShop();
    const { backUp } = await withBackups(world);
    const [tasks, lines] = [[], []];
    let id: string;
    async function onTask(type) {
      tasks.push(type);
      id ??= (await world.submit({ action: "up", services: shop(3) })).id;
      await world.pass();
    }
    const saved = backUp(["shop_uploads"], onTask, async ({ text }) => lines.push(text));
    await until(() => lines.length > 0);
    expect([tasks, lines]).toEqual([
      ["draft"],
      ["shop_uploads: waiting for the up of project shop"],
    ]);
    expect((await world.finish(id)).phase).toBe("done");
    expect(await saved).toMatchObject([{ snapshot: "volume:shop_uploads" }]);
  });

  it("gives up on a deployment that hangs, names it, and saves other projects meanwhile", async () => {
    const world = await startShop();
    await world.addVolume("blog", "m1", {}, null);
    let aheadMs = 0;
    const { backUp } = await withBackups({ ...world, now: () => aheadMs });
    await world.submit({ action: "up", services: shop(3) });
    await world.pass();
    const onTask = (type) => {
      if (type === "save") aheadMs = CLAIM_WAIT_MS;
    };
    expect(await backUp(["shop_uploads", "blog"], onTask)).toMatchObject([
      { snapshot: "volume:blog" },
      { error: expect.stringContaining("it waited 30 minutes for the up of project shop") },
    ]);
  });

  it("lets deployments begin once the writers serve again, while it still uploads", async () => {
    const world = await startShop();
    const { backUp } = await withBackups(world);
    await backUp(["shop_uploads"], async (type, _task, _machine, job) => {
      if (type !== "save") return;
      await job.report({ type: "resumed" });
      expect((await world.up(shop(3))).phase).toBe("done");
    }).then(([outcome]) => expect(outcome.error).toBeUndefined());
  });

  it("stops no service while a job of its project runs outside a deployment", async () => {
    const world = await startShop();
    // Without a freezer, the backup has to stop the database.
    const machine = world.view.machines.get("m2").value;
    const capabilities = machine.capabilities.filter((name) => name !== "freezer");
    await world.put("machine", "m2", { ...machine, capabilities });
    const { backUp } = await withBackups(world);
    await world.up([...shop(2), service("migrate", { job: true })]);
    for (const id of ["unit/shop-migrate", "volume/shop_db"]) {
      await world.put("owner", id, { project: "shop" });
    }
    const key = "shop-migrate@1.service/m1";
    const idle = world.view.states.get("shop-db@1.service").get("m1").value;
    await world.put("state", key, { ...idle, active: "activating", sub: "start" });
    const [tasks, lines] = [[], []];
    const saved = backUp(
      ["shop_db"],
      (type) => tasks.push(type),
      async ({ text }) => lines.push(text),
    );
    await until(() => lines.length > 0 || tasks.includes("save"));
    expect([tasks, lines]).toEqual([
      ["draft"],
      ["shop_db: waiting for shop-migrate@1.service to finish"],
    ]);
    await world.remove("state", key);
    expect(await saved).toMatchObject([{ snapshot: "volume:shop_db" }]);
  });

  it("stops no member of a cluster while another is still starting", async () => {
    const world = await startShop();
    const { backUp } = await withBackups(world);
    const key = "shop-db@1.service/m1";
    const healthy = world.view.states.get("shop-db@1.service").get("m1").value;
    await world.put("state", key, { ...healthy, health: "starting" });
    const [tasks, lines] = [[], []];
    const saved = backUp(
      ["shop_uploads"],
      (type) => tasks.push(type),
      async ({ text }) => lines.push(text),
    );
    await until(() => lines.length > 0);
    expect([tasks, lines]).toEqual([
      ["draft"],
      ["shop_uploads: waiting for shop-db@1.service to start"],
    ]);
    await world.put("state", key, healthy);
    expect(await saved).toMatchObject([{ snapshot: "volume:shop_uploads" }]);
  });
});

it("fails a deployment that has waited too long, before it changes anything", async () => {
  const world = await startShop();
  const { restore } = await withBackups(world);
  const [download, files] = [gate(), world.files()];
  restore(() => new Promise(download.open)).catch(() => undefined);
  await download.opened;
  const { id } = await world.submit({ action: "up", services: shop(3) });
  for (let seconds = 0; seconds <= CLAIM_WAIT_MS / 1_000 + 1; seconds++) await world.tick();
  expect(world.info(id).failure).toMatchObject({
    code: "in-use",
    message: expect.stringContaining("30 minutes for a restore"),
  });
  expect(world.files()).toEqual(files);
}, 120_000);

describe("the restore of a project on two machines", { timeout: 60_000 }, () => {
  it("stops units only when all data has arrived, and switches it in one transaction", async () => {
    const world = await startRestore();
    const requests = [];
    const onTask = (_, { target }) => {
      expect(world.tied()).toEqual([]);
      requests.push(`stage ${target.name}`);
    };
    const ask = async (machine, operation) => {
      if (machine === "m1" && operation !== "renew") requests.push(operation);
      return {};
    };
    const before = world.homes();
    await world.restore(onTask, ask);
    expect(requests).toEqual([
      ...["stage shop_db", "stage shop_uploads", "stage /srv/notes"],
      ...["prepare", "quiesce", "stop", "settle"],
    ]);
    const [db, uploads] = world.homes();
    expect([db, world.tied()]).toEqual([uploads, []]);
    expect(db).not.toEqual(before[0]);
    // The leader finishes what the restore has committed, and until then no unit starts.
    expect(world.isBlocked("web", "m1")).toBe(true);
    await until(() => world.tick().then(() => !world.isBlocked("web", "m1")));
  });

  it.for(["stage", "prepare", "quiesce", "stop"])(
    "changes nothing if a machine fails at %s",
    async (step) => {
      const world = await startRestore();
      const before = world.homes();
      const settled = [];
      const onTask = (_, { target }) => {
        if (step === "stage" && target.inPlace) throw new Error("no space");
      };
      const ask = async (machine, operation, _id, { staged }) => {
        if (operation === step && machine === "m2") throw new Error("no space");
        if (operation === "settle") settled.push(staged.committed ?? false);
        return {};
      };
      await expect(world.restore(onTask, ask)).rejects.toThrow("no space; nothing was changed");
      expect([world.homes(), world.tied(), settled]).toEqual([before, [], [false, false]]);
    },
  );

  it("is dropped by the leader if its manager dies, but not if only the leader changes", async () => {
    const world = await startRestore();
    const [before, stopping] = [world.homes(), gate()];
    const ask = (_, operation) =>
      operation === "stop" ? new Promise(stopping.open) : Promise.resolve({});
    const restored = world.restore(() => {}, ask).catch((error) => error.message);
    await stopping.opened;
    await world.changeLeader();
    await world.more.controllers()[0].run(world.leadership());
    expect(world.tied()).toHaveLength(2);
    await world.remove("backupOperation", "restore");
    await until(() => world.tick().then(() => world.view.records.checkpoint.size === 1));
    await restored;
    expect([world.homes(), world.tied()]).toEqual([before, []]);
  });
});
