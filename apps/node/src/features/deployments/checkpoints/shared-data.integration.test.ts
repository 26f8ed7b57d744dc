import { randomUUID } from "node:crypto";
import { describe, expect, it } from "vitest";
import { app, SECOND, startWatching, TAG } from "../../../../test/support/auto-update-world.js";
import { startCheckpointWorld } from "../../../../test/support/checkpoint-world.js";
import { ADMIN, service } from "../../../../test/support/deployment-world.js";
import { NodeError } from "../../../errors.js";
import { checkpointsOf } from "../../data/index.js";

const ROLLBACK = { action: "rollback", data: true };
const MOUNTS = "Volume=shop_uploads:/config\nVolume=/srv/notes:/media";
const player = (version: number, lines = MOUNTS) => [service("web", { version, lines })];
const namesIn = (all) => all.map(({ name }) => name);
const lastCheckpoint = (world) => checkpointsOf(world.view, "shop").at(-1);

async function inDownloads(world, request) {
  const id = randomUUID();
  await world.deployer.submit("downloads", id, { request }, ADMIN);
  while (world.deployments.get("downloads", id).record.phase === "running") await world.tick();
  await world.tick();
}

function addDownloads(world, mount: string) {
  const text = JSON.stringify(service("client", { lines: "Volume=MOUNT" }));
  const client = JSON.parse(text.replaceAll("shop", "downloads").replace("MOUNT", mount));
  return inDownloads(world, { action: "up", services: [client] });
}

/** The player has `shop_uploads` and `/srv/notes`, which hold "one". */
async function startPlayer(lines = MOUNTS) {
  const world = await startCheckpointWorld();
  await world.up(player(1, lines));
  world.write("one");
  return world;
}

/** Makes m1 fail all work on `/srv/notes`, as without room for it. */
function withoutRoom(world) {
  const problem = "on m1: it needs 900 MiB, but 300 MiB are free";
  world.coordinator.check = async ({ parts }) => {
    if (namesIn(parts).includes("/srv/notes")) throw new NodeError("project-conflict", problem);
    return 0;
  };
  const { prepareData } = world.effects;
  world.effects.prepareData = async (job, ...rest) =>
    namesIn(job.parts).includes("/srv/notes")
      ? { failure: { code: "checkpoint-failed", message: problem } }
      : prepareData(job, ...rest);
}

describe("a folder that another project writes to", () => {
  it.for(["running", "stop", "down"])(
    "survives an undo, if that project is: %s",
    async (action) => {
      const world = await startPlayer();
      await addDownloads(world, "/srv/notes:/media");
      if (action !== "running") await inDownloads(world, { action });

      const { plan } = await world.up(player(2), { checkpoint: true });
      world.write("two");
      const undo = await world.deploy(ROLLBACK);
      expect(world.data().slice(1)).toEqual(["one", "two"]);
      expect(plan.checkpoint.data.flatMap(({ writers }) => writers)).not.toContainEqual(
        expect.stringContaining("downloads"),
      );
      const reason = expect.stringMatching(/^project downloads .* \/srv\/notes; checkpoint: true/);
      expect(plan.checkpoint.omitted).toEqual([{ name: "/srv/notes", reason }]);
      expect(undo.plan.restoresData.omitted).toEqual([{ name: "/srv/notes", reason }]);
      expect(undo.plan.warnings).toEqual([]);
    },
  );

  it.for([
    ["another spelling", "/srv//notes/:/a", "/srv/notes"],
    ["a link", "/home/link:/a", "/srv/notes"],
    ["a volume in place", "linked:/a", "/srv/notes"],
    ["the volume of a single file", "linked:/a:subpath=content", "/srv/notes"],
    ["a subpath of a volume in place", "linked:/a:subpath=new", "/srv/notes/new"],
    ["a folder inside", "/srv/notes/new:/a", "/srv/notes/new"],
    ["a folder around", "/srv:/a", "/srv/notes"],
    ["an external volume", "shop_uploads:/a", "shop_uploads"],
    ["a subpath of an external volume", "shop_uploads:/a:subpath=in", "shop_uploads/in"],
    ["a read-only mount", "/srv/notes:/a:ro", undefined],
    ["a name that only begins alike", "/srv/notes2:/a", undefined],
    ["the root directory", "/:/host", undefined],
  ])("is recognized exactly: %s", async ([, mount, omitted]) => {
    const world = await startPlayer();
    await world.put("dataPlaces", "m1", { links: { "/home/link": "/srv/notes" }, moved: [] });
    await world.addVolume("linked", "m1", { path: "/srv/notes" }, "downloads");
    await addDownloads(world, mount);
    const plan = await world.plan({ action: "up", services: player(2), checkpoint: true });
    const reason = expect.stringContaining(`project downloads can write to ${omitted};`);
    expect(plan.checkpoint.omitted).toEqual(omitted ? [{ name: omitted, reason }] : []);
    const kept = ["shop_db", "shop_uploads", "/srv/notes"].filter((name) => name !== omitted);
    expect(namesIn(plan.checkpoint.data)).toEqual(kept);
    const names = plan.consequences?.map(({ name }) => name);
    expect(names).toEqual(mount === "/srv:/a" ? ["partial-checkpoint:/srv/notes"] : undefined);
  });

  it("is kept, with a warning, if the other mount is around the project's own folder", async () => {
    const world = await startCheckpointWorld();
    await world.addVolume("shop.bind.db", "m1", { path: "/srv/shop/db" });
    const lines = `${MOUNTS}\nVolume=shop.bind.db:/db`;
    await world.up(player(1, lines));
    await addDownloads(world, "/srv:/files");
    const plan = await world.plan({ action: "up", services: player(2, lines), checkpoint: true });
    expect(plan.checkpoint.omitted).toEqual([]);
    expect(plan.warnings).toContainEqual(
      expect.stringContaining("project downloads mounts a folder around /srv/shop/db"),
    );
  });

  it("is kept with checkpoint: true, also by later deployments, and its undo asks", async () => {
    const world = await startPlayer();
    await addDownloads(world, "/srv/notes:/media");
    await inDownloads(world, { action: "down" });
    await world.up(player(1), { checkpointPolicy: { include: ["/srv/notes"] } });
    await world.up([service("other")], { partial: true, checkpointPolicy: { exclude: [] } });
    await world.up(player(2), { checkpoint: true });
    world.write("two");
    await expect(world.deploy(ROLLBACK)).rejects.toMatchObject({
      consequences: [{ name: "shared-data:/srv/notes", hint: "--leave-out /srv/notes spares it" }],
    });
    await world.deploy(ROLLBACK, { accept: ["shared-data"] });
    expect(world.data().slice(1)).toEqual(["one", "one"]);
  });

  it("is kept if it lies inside a mount with checkpoint: true", async () => {
    const world = await startPlayer();
    await addDownloads(world, "/srv/notes/new:/a");
    await world.up(player(1), { checkpointPolicy: { include: ["/srv/notes"] } });
    const plan = await world.plan({ action: "up", services: player(2), checkpoint: true });
    expect(plan.checkpoint.omitted).toEqual([]);
  });

  it.for([
    [false, "one"],
    [true, "two"],
  ])("is in an earlier checkpoint, whose undo offers to spare it: %s", async ([accepts, notes]) => {
    const world = await startPlayer();
    await world.up(player(2), { checkpoint: true });
    await addDownloads(world, "/srv/notes:/media");
    world.write("two");
    const { restoresData, warnings } = await world.plan(ROLLBACK);
    expect(warnings).toEqual([expect.stringMatching(/project downloads .* replaced too/)]);
    if (accepts) await world.deploy({ ...ROLLBACK, leaveOut: namesIn(restoresData.offers) });
    else await world.deploy(ROLLBACK, { accept: ["shared-data"] });
    expect(world.data().slice(1)).toEqual(["one", notes]);
  });
});

describe("a plan's offer to leave data out", () => {
  const up = { action: "up", services: player(2), checkpoint: true };

  it("lets the deployment and its undo succeed without room for that data", async () => {
    const world = await startPlayer();
    withoutRoom(world);
    const { offers } = (await world.plan(up)).checkpoint;
    expect(offers).toMatchObject([{ name: "/srv/notes", isRequired: true }]);
    expect((await world.deploy({ ...up, leaveOut: namesIn(offers) })).phase).toBe("done");
    world.write("two");
    expect((await world.deploy(ROLLBACK)).phase).toBe("done");
    expect(world.data().slice(1)).toEqual(["one", "two"]);
    expect(lastCheckpoint(world).leftOut).toEqual(["/srv/notes"]);
  });

  it("names large data, and the largest of parts that only fail together", async () => {
    const world = await startPlayer();
    const sizeOf = ({ name }) => (name === "/srv/notes" ? 120 * 2 ** 30 : 1);
    world.coordinator.check = async ({ parts }) => sizeOf(parts[0]);
    const offers = async () => (await world.plan(up)).checkpoint.offers;
    expect(await offers()).toEqual([{ name: "/srv/notes", reason: "it has 120 GiB" }]);

    world.coordinator.check = async ({ parts }) => {
      if (parts.length > 1) throw new NodeError("project-conflict", "no room");
      return sizeOf(parts[0]);
    };
    expect(await offers()).toEqual([{ name: "/srv/notes", reason: "no room", isRequired: true }]);
  });

  it("takes a path inside the data, and refuses an unknown one or an empty rollback", async () => {
    const world = await startPlayer();
    await expect(world.plan({ ...up, leaveOut: ["/srv/nodes"] })).rejects.toThrow("no such data");
    await world.deploy({ ...up, leaveOut: ["/srv/notes/films/"] });
    expect(lastCheckpoint(world).parts.at(-1).excluded).toEqual(["films"]);
    const leaveOut = ["shop_db", "shop_uploads", "/srv"];
    await expect(world.plan({ ...ROLLBACK, leaveOut })).rejects.toThrow("all of it is left out");
  });
});

describe("an automatic update", () => {
  async function startUpdate() {
    const world = await startWatching([
      app("web", "hourly", { lines: `HealthCmd=true\n${MOUNTS}` }),
    ]);
    world.registry.digest = SECOND;
    return world;
  }

  it("is not undone if it may have changed a shared folder", async () => {
    const world = await startUpdate();
    await addDownloads(world, "/srv/notes:/media");
    await inDownloads(world, { action: "down" });
    await world.nextHour(world.failing(SECOND));
    expect(world.findings()[0].what).toContain("/srv/notes, which no checkpoint holds");
  });

  it("waits for a setting if another project mounts a folder around its data", async () => {
    const world = await startUpdate();
    await addDownloads(world, "/srv:/files");
    await world.nextHour();
    expect(world.findings()).toMatchObject([
      { code: "auto-update-blocked", what: expect.stringContaining("checkpoint: true") },
    ]);
  });

  it("passes the plan's offer on, and does not accept it", async () => {
    const world = await startUpdate();
    withoutRoom(world);
    await world.nextHour();
    const [, name] = /update --leave-out (\S+)/.exec(world.findings()[0].hint);
    await world.deploy({ action: "update", images: { [TAG]: SECOND }, leaveOut: [name] });
    expect(world.digests()).toEqual(new Set([SECOND]));
  });
});
