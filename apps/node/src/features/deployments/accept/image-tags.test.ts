import { randomUUID } from "node:crypto";
import { describe, expect, it } from "vitest";
import { startCheckpointWorld } from "../../../../test/support/checkpoint-world.js";
import { ADMIN, service } from "../../../../test/support/deployment-world.js";
import { digestOf } from "../../../../test/support/image-state.js";
import { withImages } from "../../../../test/support/image-world.js";
import { resolveUnit } from "../../../state/units/unit-resolver.js";
import { pinnedImages } from "../../images/pins.js";
import { ProjectImages } from "../../images/project-images.js";
import { reservationsOf } from "./staged-images.js";

const TAG = "localhost/base:latest";
const [FIRST, SECOND, THIRD] = ["1", "2", "3"].map(digestOf);
const web = (version = 1) =>
  service("web", { version, lines: "Pull=missing\nVolume=shop_uploads:/u" });

async function deployed() {
  const world = await withImages(await startCheckpointWorld());
  await world.up([web()]);
  const running = (project = "shop") =>
    pinnedImages(world.files()[`${project}-web@1.service`]).get(TAG);
  return { ...world, running };
}

describe("a project's image", () => {
  it("stays when another project builds the tag, in up, in run and after down", async () => {
    const world = await deployed();
    await world.pushImage(TAG, SECOND, "other");
    await world.up([web(2)]);
    const oneOff = `[Unit]\nDescription=One-off of Compose service web of project shop\n[Container]\nImage=${TAG}\nPull=missing\n`;
    const pinned = await resolveUnit(world.resolvers, "shop-web-run.service", oneOff);
    expect([world.running(), pinnedImages(pinned).get(TAG)]).toEqual([FIRST, FIRST]);
    await world.deploy({ action: "down" });
    await world.images.prune(false);
    await world.up([web()]);
    expect([world.running(), world.nextDigest(TAG, "new")]).toEqual([FIRST, SECOND]);
  });

  it("follows its own builds, and those that a user makes outside any project", async () => {
    const world = await deployed();
    await world.pushImage(TAG, SECOND, "shop");
    await world.up([web()]);
    expect(world.running()).toBe(SECOND);
    await world.pushImage(TAG, THIRD);
    await world.pushImage(TAG, FIRST, "other");
    await world.up([web()]);
    expect(world.running()).toBe(THIRD);
  });

  it.for([false, true])("stays rolled back until the next build (data: %s)", async (data) => {
    const world = await deployed();
    await world.pushImage(TAG, SECOND);
    await world.up([web()], { checkpoint: true });
    await world.deploy({ action: "rollback", data });
    expect((await world.plan({ action: "up", services: [web()] })).settled).toBe(true);
    const listed = world.catalog.listFor("shop").find(({ tags }) => tags.includes(TAG));
    expect([world.running(), listed.digest]).toEqual([FIRST, FIRST]);
    await world.pushImage(TAG, SECOND, "shop");
    await world.up([web()]);
    expect(world.running()).toBe(SECOND);
  });

  it("stays with the migrated data if a rollback with data fails", async () => {
    const world = await deployed();
    await world.pushImage(TAG, SECOND);
    await world.up([web()], { checkpoint: true });
    world.hooks.around = (name, work) =>
      name === "stage m1" ? Promise.reject(new Error("no room")) : work();
    expect((await world.deploy({ action: "rollback", data: true })).phase).toBe("failed");
    expect(world.nextDigest(TAG)).toBe(SECOND);
  });

  it("remains visible to a limited caller for as long as a checkpoint needs it", async () => {
    const world = await deployed();
    await world.pushImage(TAG, SECOND);
    await world.up([web()], { checkpoint: true });
    await world.deploy({ action: "down" });
    const sees = (project) => new ProjectImages(world, project).names().has(FIRST);
    expect([sees("shop"), sees("other")]).toEqual([true, false]);
  });

  it("is at first the source's or the checkpoint's in a copy", async () => {
    const world = await deployed();
    await world.pushImage(TAG, SECOND, "shop");
    await world.up([web()], { checkpoint: true });
    await world.pushImage(TAG, THIRD, "other");
    const ADDED = "localhost/added:latest";
    await world.pushImage(ADDED, SECOND, "shop");
    await world.pushImage(ADDED, THIRD, "other");
    for (const [project, more, image = "localhost/base"] of [
      ["now", {}],
      ["old", { checkpointOf: 1 }],
      ["added", { checkpointOf: 1 }, ADDED],
    ]) {
      const text = JSON.stringify(web()).replaceAll("shop", project);
      const services = [JSON.parse(text.replace("localhost/base", image))];
      const request = { action: "up", services, copy: { from: "shop", ...more } };
      await world.deployer.submit(project, randomUUID(), { request, hold: true }, ADMIN);
    }
    expect(["now", "old"].map(world.running)).toEqual([SECOND, FIRST]);
    expect(pinnedImages(world.files()["added-web@1.service"]).get(ADDED)).toBe(SECOND);
  });
});

describe("an image that an up has built", () => {
  async function built() {
    const world = await deployed();
    await world.deployer.prepare("shop", "building", {}, ADMIN);
    const reservations = reservationsOf(world.deployments, world.view);
    const image = { digest: SECOND, platforms: ["linux/amd64"], size: 1 };
    await world.images.add(image, [TAG], false, "shop", true);
    await reservations.stage("shop", "building", { [TAG]: SECOND });
    const submit = (services, more = {}) =>
      world.deployer.submit(
        "shop",
        "building",
        { request: { action: "up", services, ...more } },
        ADMIN,
      );
    const cancel = () => world.deployer.cancel("shop", "building");
    return { ...world, reservations, submit, cancel };
  }
  /** `web` waits for a database, which has another image. */
  function waiting(act: string) {
    const db = service("db", { act, lines: "Volume=shop_db:/d" });
    return [
      { ...db, content: db.content.replace("localhost/base", `localhost/db@${FIRST}`) },
      service("web", { lines: "Pull=missing\nVolume=shop_uploads:/u", needs: { db: "healthy" } }),
    ];
  }

  it("is forgotten if the up is cancelled before its submission", async () => {
    const world = await built();
    await world.cancel();
    const late = world.reservations.stage("shop", "building", { [TAG]: THIRD });
    await expect(late).rejects.toThrow("was cancelled");
    await world.up([web()]);
    expect(world.running()).toBe(FIRST);
  });

  it("is forgotten if the up is cancelled while its service waits", async () => {
    const world = await built();
    await world.submit(waiting("migrate"));
    for (let ticks = 0; ticks < 5; ticks++) await world.tick();
    await world.cancel();
    expect(world.nextDigest(TAG)).toBe(FIRST);
  });

  it("is the project's once an update to it has begun", async () => {
    const world = await built();
    await world.submit([web()]);
    await world.tick();
    await world.cancel();
    expect(world.nextDigest(TAG)).toBe(SECOND);
  });

  it("is the project's if the up fails before it gets to it", async () => {
    const world = await built();
    await world.submit(waiting("fail"));
    expect((await world.finish("building")).phase).toBe("failed");
    expect([world.running(), world.nextDigest(TAG)]).toEqual([FIRST, SECOND]);
  });

  it("is deployed despite a later build and a prune, and does not replace that build", async () => {
    const world = await built();
    await world.pushImage(TAG, THIRD, "shop");
    await world.images.prune(false);
    await world.submit([web()]);
    await world.finish("building");
    expect([world.running(), world.nextDigest(TAG)]).toEqual([SECOND, THIRD]);
  });
});
