import { randomUUID } from "node:crypto";
import { describe, expect, it } from "vitest";
import { startCheckpointWorld } from "../../../test/support/checkpoint-world.js";
import { ADMIN, service } from "../../../test/support/deployment-world.js";
import { digestOf } from "../../../test/support/image-state.js";
import { withImages } from "../../../test/support/image-world.js";
import { resolveUnit } from "../../state/unit-resolver.js";
import { pinnedImages } from "../images/pins.js";
import { ProjectImages } from "../images/project-images.js";
import { COPIES_CAPABILITY } from "./copies/rules.js";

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
    for (const [id, { value }] of [...world.view.machines]) {
      await world.put("machine", id, {
        ...value,
        capabilities: [...value.capabilities, COPIES_CAPABILITY],
      });
    }
    await world.pushImage(TAG, SECOND, "shop");
    await world.up([web()], { checkpoint: true });
    await world.pushImage(TAG, THIRD, "other");
    for (const [project, more] of [
      ["now", {}],
      ["old", { checkpointOf: 1 }],
    ]) {
      const services = [JSON.parse(JSON.stringify(web()).replaceAll("shop", project))];
      const request = { action: "up", services, copy: { from: "shop", ...more } };
      await world.deployer.submit(project, randomUUID(), { request, hold: true }, ADMIN);
    }
    expect(["now", "old"].map(world.running)).toEqual([SECOND, FIRST]);
  });
});
