import { splitPins, withPins } from "@flotilla/client/internal";
import { describe, expect, it, vi } from "vitest";
import {
  app,
  SECOND,
  startWatching,
  TAG,
  THIRD,
} from "../../../../test/support/auto-update-world.js";
import { IMAGE, service, TENANT } from "../../../../test/support/deployment-world.js";
import { NodeError } from "../../../errors.js";
import { JobError } from "../../../job-error.js";
import { CONFINED_PIN, isConfined } from "../../../state/capabilities/confined.js";
import { declarationOf } from "../../projects/index.js";
import { checkImages } from "./check-images.js";

const ADMIN = { kind: "local", role: "admin", name: "root" };
const DATA = "HealthCmd=true\nVolume=shop_uploads:/uploads";
const UPDATE = { action: "update", images: { [TAG]: SECOND } };

const check = (world, more = {}) =>
  checkImages(
    { project: "shop", caller: ADMIN, signal: new AbortController().signal, ...more },
    world,
  );
const started = ({ events }) => events.filter((event) => event.startsWith("start"));
const withImage = (name, image) => {
  const one = service(name);
  return { ...one, content: one.content.replace("localhost/base", image) };
};

async function confine(world) {
  for (const [name, { value }] of [...world.view.units]) {
    const { source, pins } = splitPins(value.content);
    const confined = withPins(source, { ...pins, [CONFINED_PIN]: "required" });
    await world.put("unit", name, { ...value, content: confined });
  }
}

describe("a check for newer images", () => {
  it("has one result for each image name", async () => {
    const pinned = `registry.example/pinned@${IMAGE}`;
    const world = await startWatching([
      app("web"),
      app("worker"),
      service("db"),
      withImage("old", pinned),
    ]);
    expect(await check(world, { services: ["web"] })).toMatchObject([{ status: "current" }]);

    world.registry.digest = SECOND;
    expect(await check(world)).toMatchObject([
      { services: ["db"], status: "skipped", reason: expect.stringContaining("built") },
      { services: ["old"], status: "skipped", reason: expect.stringContaining("digest") },
      { services: ["web", "worker"], status: "available", deployed: IMAGE, latest: SECOND },
    ]);
    await expect(check(world, { services: ["wbe"] })).rejects.toThrow("no deployed service wbe");
    await expect(check(world, { project: "shpo" })).rejects.toThrow("no deployed services");
  });

  it("ignores a new index whose image for the cluster's platforms is the same", async () => {
    const world = await startWatching([app("web")]);
    Object.assign(world.registry, { digest: SECOND, contents: { [SECOND]: IMAGE } });
    expect(await check(world)).toMatchObject([{ status: "current" }]);
  });

  it("passes the caller's login on, and reports a refusal", async () => {
    const world = await startWatching([app("web")]);
    world.registry.error = new JobError("unauthorized", "wrong password");
    const credentials = { "registry.example": { username: "me", password: "x" } };
    expect(await check(world, { credentials })).toMatchObject([
      { status: "failed", reason: "wrong password", hint: expect.stringContaining("image login") },
    ]);
    expect(world.registry.credentials).toEqual(credentials);
  });

  it("uses a login for a limited caller's image only if the update could too", async () => {
    const world = await startWatching([app("web")]);
    await confine(world);
    world.registry.error = new JobError("unauthorized", "no login");
    const credentials = { "registry.example": { username: "me", password: "x" } };
    const [{ hint }] = await check(world, { credentials });
    expect(world.registry.credentials).toBeUndefined();
    expect(hint).toContain("flotilla project grant shop --image registry.example/app lets");

    await check(world, { credentials, caller: TENANT });
    expect(world.registry.credentials).toEqual(credentials);
  });

  it("skips a build that the registry does not have, but not one that was pushed", async () => {
    const world = await startWatching([app("web")]);
    await world.images.add(
      { digest: IMAGE, platforms: ["linux/amd64"], size: 1, buildKey: "k" },
      [],
    );
    world.registry.digest = SECOND;
    world.registry.lacks = IMAGE;
    expect(await check(world)).toMatchObject([{ status: "skipped" }]);
    world.registry.lacks = undefined;
    expect(await check(world)).toMatchObject([{ status: "available" }]);
  });
});

describe("an update", () => {
  it("migrates after a checkpoint, lasts through an up, and is undone with its data", async () => {
    const services = [
      app("web", undefined, { lines: DATA, needs: { migrate: "completed" } }),
      app("migrate", undefined, { job: true }),
    ];
    const world = await startWatching(services);
    world.events.length = 0;
    expect(await world.deploy(UPDATE)).toMatchObject({
      action: "up",
      phase: "done",
      checkpointOf: 1,
      updates: [{ reference: TAG, services: ["migrate", "web"], from: IMAGE, to: SECOND }],
    });
    expect(started(world)).toEqual(["start migrate@1 v1", "start web@1 v1"]);
    world.write("migrated");

    await world.up(services);
    expect(world.digests()).toEqual(new Set([SECOND]));

    await world.deploy({ action: "rollback", revision: 1, data: true });
    await world.up(services);
    expect([world.digests(), world.data()[1]]).toEqual([new Set([IMAGE]), "one"]);
  });

  it("moves the tag, so that the project gets the new image even after its removal", async () => {
    const world = await startWatching([app("web")]);
    await world.images.setProjectTags("other", [TAG], IMAGE);
    await world.deploy(UPDATE);
    await world.deploy({ action: "down" });
    await world.images.forgetProject("shop");
    await world.up([app("web")]);
    expect([world.digests(), world.nextDigest(TAG, "other")]).toEqual([new Set([SECOND]), IMAGE]);
  });

  it("ends with a warning if the tag cannot move", async () => {
    const world = await startWatching([app("web")]);
    world.imageTags.publish = () => Promise.reject(new NodeError("bad-request", "too many tags"));
    expect(await world.deploy(UPDATE)).toMatchObject({
      phase: "done",
      warnings: [expect.stringContaining("too many tags")],
    });
  });

  it("is planned without any change, and takes no checkpoint if it is told so", async () => {
    const world = await startWatching([app("web", undefined, { lines: DATA })]);
    const request = { ...UPDATE, checkpoint: false };
    expect((await world.plan(UPDATE)).checkpoint).toMatchObject({ revision: 1 });
    expect((await world.plan(request)).checkpoint).toBeUndefined();
    expect([world.digests(), world.view.records.image.has(SECOND)]).toEqual([
      new Set([IMAGE]),
      false,
    ]);

    expect(await world.deploy(request)).not.toHaveProperty("checkpointOf");
    await world.up([app("web", undefined, { lines: DATA })]);
    expect([world.digests(), world.view.records.checkpoint.size]).toEqual([new Set([SECOND]), 0]);
  });

  it("keeps the project's source and settings", async () => {
    const paths = { directory: "/srv/shop", composeFiles: ["/srv/shop/compose.yaml"] };
    const source = { ...paths, envFiles: [], profiles: [], defaultProfiles: [], files: [] };
    const declared = ["db", "web"].map((name) => ({ service: name, profiles: [] }));
    const more = { source, declared, checkpointPolicy: { keep: 2 } };
    const world = await startWatching([service("db"), app("web")], more);
    const before = declarationOf("shop", world).applied;
    await world.deploy(UPDATE);
    expect(world.digests()).toEqual(new Set([SECOND]));
    expect(declarationOf("shop", world).applied).toEqual(before);
  });

  it("rolls back a failed service that has no data, as an up does", async () => {
    const world = await startWatching([app("web")]);
    world.brokenImages.push(SECOND);
    const { services } = await world.deploy(UPDATE);
    expect(services).toMatchObject([{ service: "web", state: "reverted" }]);
  });

  it("does not start the old version on the data of a new one that has failed", async () => {
    const world = await startWatching([app("web", undefined, { lines: DATA })]);
    await world.deployer.submit("shop", "by-a-user", { request: UPDATE }, ADMIN);
    await world.nextHour(world.failing(SECOND));
    expect(world.deployments.get("shop", "by-a-user").record.phase).toBe("failed");
    expect(world.files()["shop-web@1.service"]).toContain(SECOND);
    expect(world.view.records.imageTag.get(TAG).value.digest).toBe(IMAGE);

    await world.deploy({ action: "rollback" });
    expect(world.digests()).toEqual(new Set([IMAGE]));
  });

  it("gives a stopped service the new image, and starts neither it nor what it needs", async () => {
    const worker = app("worker", undefined, { needs: { db: "started" } });
    const world = await startWatching([app("web"), service("db"), worker]);
    await world.deploy({ action: "stop", services: ["worker", "db"] });
    world.registry.digest = SECOND;
    expect(await check(world, { services: ["worker"] })).toMatchObject([{ status: "skipped" }]);

    expect(await world.deploy(UPDATE)).toMatchObject({ phase: "done", warnings: [] });
    expect(started(world)).toEqual(["start web@1 v1"]);
    expect(world.files()["shop-worker@1.service"]).toContain(SECOND);
    expect((await world.deploy({ action: "start" })).phase).toBe("done");
    expect(await check(world, { services: ["worker"] })).toMatchObject([{ status: "current" }]);
  });

  it("does not start the stopped schedule of a job that gets the new image", async () => {
    const content =
      "[Timer]\nOnCalendar=2199-01-01\nUnit=shop-dump@1.service\n[X-Compose]\nProject=shop\nService=dump\n";
    const timer = { unit: "shop-dump.timer", content };
    const world = await startWatching([
      app("web"),
      app("dump", undefined, { job: true, lines: "", timer }),
    ]);
    await world.deploy({ action: "stop", services: ["dump"] });
    expect((await world.deploy(UPDATE)).phase).toBe("done");
    expect(world.view.desired.get(timer.unit).value.state).not.toBe("launched");
    expect(world.digests()).toEqual(new Set([SECOND]));
  });

  it("does not repeat a finished job that gets the new image", async () => {
    const world = await startWatching([app("web"), app("seed", undefined, { act: "exit" })]);
    world.registry.digest = SECOND;
    expect((await world.deploy(UPDATE)).phase).toBe("done");
    expect(started(world)).toEqual(["start web@1 v1"]);
    expect(world.digests()).toEqual(new Set([SECOND]));
  });

  it("follows the plan that it has shown, and does not run a finished replica", async () => {
    const world = await startWatching([app("web", undefined, { lines: DATA, replicas: 2 })]);
    await world.exit("shop-web@2.service", 0);
    const { digest } = await world.deployer.plan("shop", UPDATE, ADMIN);
    await world.deployer.submit("shop", "by-a-user", { request: UPDATE, expected: digest }, ADMIN);
    await world.nextHour();
    expect(started(world)).toEqual(["start web@1 v1"]);
  });

  it("by an admin keeps a limited caller's service confined", async () => {
    const world = await startWatching([app("web")]);
    await confine(world);
    const pullers = [];
    const { pull } = world.imageTags;
    world.imageTags.publish = vi.fn();
    world.imageTags.pull = (...request) => {
      pullers.push(request[2].project);
      return pull(...request);
    };
    await world.deploy(UPDATE);
    const content = world.files()["shop-web@1.service"];
    expect([content.includes(SECOND), isConfined(content), pullers]).toEqual([
      true,
      true,
      ["shop"],
    ]);
    expect(world.imageTags.publish.mock.calls).toEqual([
      [TAG, SECOND, "shop", { project: "shop" }],
    ]);
  });

  it.each([
    ["registry.example/other:1", "no deployed service has that tag"],
    ["localhost/base:latest", "built or loaded here"],
    [TAG, "it is not running"],
  ])("of %s is refused before anything is pulled", async (reference, reason) => {
    const world = await startWatching([service("db"), app("web")]);
    await world.deploy({ action: "stop", services: ["web"] });
    const request = { action: "update", images: { [reference]: THIRD } };
    await expect(world.deploy(request)).rejects.toThrow(reason);
    expect(world.view.records.image.has(THIRD)).toBe(false);
  });
});
