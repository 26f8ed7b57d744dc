import { isActiveDeployment } from "@flotilla/client/internal";
import { expect, it } from "vitest";
import { CatalogWriter } from "../../src/features/images/catalog-writer.js";
import { UnusedImages } from "../../src/features/images/garbage/unused-images.js";
import { SecretController } from "../../src/features/secrets/controller/secret-controller.js";
import { secretResolver } from "../../src/features/secrets/references.js";
import { Vault } from "../../src/features/secrets/vault.js";
import { removeVolume } from "../../src/features/volumes/routes/volume-changes.js";
import { MachineData } from "../../src/state/data/machine-data.js";
import { shop } from "../support/checkpoint-world.js";
import { IMAGE, service, startWorld } from "../support/deployment-world.js";
import { digestOf } from "../support/image-state.js";
import { startShop } from "./world.js";

const [SECOND, THIRD] = [digestOf("2"), digestOf("3")];

async function build(world, digest: string) {
  await world.put("image", digest, { platforms: [], size: 1 });
  world.tags.base = digest;
}

/** Only `web` is new, and it waits for a migration. */
async function migrating(world, lines = "") {
  const db = service("db", { act: "migrate", lines: "Volume=shop_db:/data" });
  const web = service("web", { needs: { db: "healthy" }, lines, version: 2 });
  return world.submit({ action: "up", services: [db, web] });
}

it("keeps the image that a running deployment has yet to start, until that ends", async () => {
  const world = await startWorld();
  const images = new CatalogWriter(world);
  await world.up([service("web")]);
  await build(world, SECOND);
  const { id } = await world.submit({ action: "up", services: [service("web", { version: 2 })] });
  expect((await images.prune(true)).deleted).toEqual([]);
  await expect(images.remove(SECOND)).rejects.toThrow("in use by the up of project shop");
  await world.deployer.cancel("shop", id);
  expect((await images.prune(true)).deleted).toEqual([SECOND]);
});

it("changes nothing if an image is pruned while the deployment is being submitted", async () => {
  const world = await startWorld();
  await world.up([service("web")]);
  await build(world, SECOND);
  const files = world.files();
  world.resolvers.push(() => new CatalogWriter(world).prune(true).then(() => ({})));
  const { phase, failure } = await world.up([service("web", { version: 2 })]);
  expect([phase, failure?.message]).toEqual(["failed", expect.stringContaining("was removed")]);
  expect(world.files()).toEqual(files);
});

it("keeps the secret, and the version of it, that a running deployment has pinned", async () => {
  const world = await startWorld();
  const sealer = { seal: async (_, value) => value, unseal: async (_, value) => value };
  const vault = new Vault({ ...world, sealer });
  world.resolvers.push(secretResolver(world.view));
  await world.up([service("web")]);
  await vault.set("secret", "key", Buffer.from("first"));
  const { id } = await migrating(world, "Secret=key");
  await world.tick();
  await expect(vault.remove("secret", "key", true)).rejects.toThrow("the up of project shop");
  await vault.set("secret", "key", Buffer.from("second"));
  const versions = async () => {
    await new SecretController(world).run(world.leadership());
    return world.view.records.secret.get("key").value.versions.length;
  };
  expect(await versions()).toBe(2);
  await world.deployer.cancel("shop", id);
  expect(await versions()).toBe(1);
});

it("keeps the image of a checkpoint from prune and disk pressure, but not that of a revision", async () => {
  const world = await startShop();
  const images = new CatalogWriter(world);
  for (const [version, digest] of [SECOND, THIRD, digestOf("4")].entries()) {
    await build(world, digest);
    await world.put("imageCopy", `${digest}/m1`, {});
    await world.up(shop(version + 3));
  }
  await world.put("imageCopy", `${IMAGE}/m1`, {});
  await world.put("machine", "m1", { ...world.view.machines.get("m1").value, disk: "full" });
  let ms = 0;
  const signatures = { sweep: async () => {} };
  const unused = new UnusedImages({ ...world, writer: images, signatures, now: () => ms });
  for (; ms <= 60_000; ms += 30_000) await unused.run(1);
  expect([IMAGE, SECOND].map((one) => world.view.records.image.has(one))).toEqual([true, false]);
  expect((await images.prune(true)).deleted).not.toContain(IMAGE);
  await expect(images.remove(IMAGE)).rejects.toThrow("in use by a checkpoint of project shop");
  const held = new MachineData(world.view, world.models).on("m1");
  expect(held.map(({ what }) => what).join()).toContain("the only copy of image 1111");
  expect(held.map(({ hint }) => hint)).toContain("run flotilla compose -p shop rm-checkpoint 1");
  expect((await world.deploy({ action: "rollback", data: true, revision: 1 })).phase).toBe("done");
});

it("keeps the images of old revisions from a prune, but not from a removal by name", async () => {
  const world = await startWorld();
  const images = new CatalogWriter(world);
  for (const [version, digest] of [SECOND, THIRD, digestOf("4")].entries()) {
    await build(world, digest);
    await world.up([service("web", { version: version + 1 })]);
  }
  await world.put("image", digestOf("5"), { platforms: [], size: 1 });
  const { deleted } = await images.prune(true);
  expect(deleted).toContain(digestOf("5"));
  expect(deleted).not.toContain(SECOND);
  expect((await images.remove(SECOND)).deleted).toEqual([SECOND]);
});

it("keeps a volume that a running deployment is about to mount", async () => {
  const world = await startShop();
  await world.addVolume("shop_new", "m1");
  const services = [shop(3)[0], service("web", { version: 3, lines: "Volume=shop_new:/new" })];
  await world.submit({ action: "up", services });
  await world.pass();
  await world.remove("rollout", "shop-web@.service");
  await expect(removeVolume(world, "shop_new", { force: true })).rejects.toThrow(
    "in use by the up of project shop",
  );
});

it("keeps a checkpoint from retention and down -v while a copy has yet to read it", async () => {
  const world = await startShop();
  const copy = await world.copy("try", { checkpointOf: 1 }, { hold: true });
  const renew = async () => void (await world.deployer.prepare("try", copy, {}, {}));
  const request = {
    action: "up",
    services: shop(3),
    checkpoint: true,
    checkpointPolicy: { keep: 1 },
  };
  const { id: upgrade } = await world.submit(request, { accept: ["shorter-retention"] });
  expect((await world.finish(upgrade, renew)).phase).toBe("done");
  expect(await world.history()).toEqual(["1 checkpoint", "2 checkpoint", "3"]);

  const down = await world.submit({ action: "down", volumes: ["shop_db"] });
  for (let ticks = 0; ticks < 20; ticks++) await renew().then(world.tick);
  expect(isActiveDeployment(world.info(down.id))).toBe(true);
  await world.deployer.start("try", copy);
  expect((await world.finish(down.id)).phase).toBe("done");
  const { machine, id } = world.view.records.volume.get("try_db").value;
  expect(world.disks[machine].get(`try_db@${id}`)).toBe("one");
  expect(world.view.records.checkpoint.size).toBe(0);
});
