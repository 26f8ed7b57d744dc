import { withPodContainers } from "@flotilla/units/internal";
import { describe, expect, it } from "vitest";
import { shop, startCheckpointWorld } from "../../../../test/support/checkpoint-world.js";
import { ADMIN, IMAGE, pod, service } from "../../../../test/support/deployment-world.js";
import { retainedReferences } from "../../../state/data/retained.js";
import { launchOf } from "../../../state/runs/launch.js";
import { recordedRunOf } from "../../../state/runs/run-record.js";
import { anonymousName, listVolumes } from "../../volumes/index.js";
import { whyNotRestorable } from "../accept/restorable.js";

const ROLLBACK = { action: "rollback", data: true };
const COPY = "0000000000aaaaaa";
const namesIn = (all) => all.map(({ name }) => name);
const started = (world) => world.events.filter((one) => one.startsWith("start"));

async function upgraded(version = shop, more = {}) {
  const world = await startCheckpointWorld();
  await world.up(version(1));
  world.write("one");
  await world.up(version(2), { checkpoint: true, ...more });
  world.write("two");
  return world;
}

async function removeVolume(world, name: string) {
  const { machine, id } = world.view.records.volume.get(name).value;
  world.disks[machine].delete(`${name}@${id}`);
  await world.remove("volumeCopy", `${name}@${id}/${machine}`);
  await world.remove("volume", name);
  await world.remove("owner", `volume/${name}`);
}

describe("the jobs of a restored revision", () => {
  const withJob = (version: number, job = {}) => [
    service("migrate", { version, job: true, lines: "Volume=shop_db:/data", ...job }),
    service("web", { version, needs: { migrate: "completed" } }),
  ];

  it("do not run again if the checkpoint has their results", async () => {
    const world = await upgraded(withJob);
    const { phase, checkpointOf } = await world.deploy(ROLLBACK);
    expect([phase, started(world)]).toEqual(["done", ["start web@1 v1"]]);
    await world.deploy({ ...ROLLBACK, revision: checkpointOf });
    expect(started(world)).toEqual(["start web@1 v2"]);
  });

  it("keep the time at which they ended, so that later files count as new", async () => {
    const world = await startCheckpointWorld();
    const job = "shop-migrate@1.service";
    const finished = () => world.view.finished.get(job).value;
    await world.up(withJob(1));
    await world.put("finished", job, { ...finished(), at: 5 });
    await world.up(withJob(2), { checkpoint: true });
    await world.deploy(ROLLBACK);
    expect(finished()).toMatchObject({ launch: launchOf(world.view, job), at: 5 });
  });

  it("count as completed in a checkpoint that was stored without results", async () => {
    const world = await upgraded(withJob);
    const [[id, { value }]] = world.view.records.checkpoint;
    await world.put("checkpoint", id, { ...value, units: undefined });
    await world.deploy(ROLLBACK);
    expect([started(world), world.data()[0]]).toEqual([["start web@1 v1"], "one"]);
  });

  it("keep their results in a pod, whose other containers start", async () => {
    const inPod = (version: number) => {
      const containers = ["app", "init"].map((name) => ({
        file: `shop-${name}@.container`,
        content: service(name, { version }).content.replace(
          "Network=shop_default",
          "Pod=shop-app@.pod",
        ),
      }));
      const own = "[Pod]\nNetwork=shop_default\n[X-Compose]\nProject=shop\nService=app\n";
      return [
        ...shop(version),
        { ...service("app-pod"), content: withPodContainers(own, containers) },
      ];
    };
    const world = await startCheckpointWorld();
    await world.up(inPod(1));
    const init = "shop-init@1.service";
    const completed = () => ({
      launch: launchOf(world.view, init),
      exit: { code: 0, failed: false },
    });
    const state = world.view.states.get(init).get("m1").value;
    await world.put("state", `${init}/m1`, { ...state, run: completed() });
    await world.up(inPod(2), { checkpoint: true });
    const { phase } = await world.deploy(ROLLBACK);
    // A machine takes this result over, and does not start the container.
    const lastRun = (unit: string) => world.view.desired.get(unit).value.lastRun;
    expect([phase, lastRun(init)]).toMatchObject(["done", completed()]);
    expect(lastRun("shop-app@1.service")).toBeUndefined();
    expect(started(world)).toContain("start app@1 v1");
  });

  it("run again if they completed only after the checkpoint", async () => {
    const world = await startCheckpointWorld();
    const job = service("import", { job: true, act: "migrate" });
    await world.up([...shop(1), job], { until: "started" });
    await world.up(shop(2), { checkpoint: true });
    while (!world.events.includes("up import@1 v1")) await world.tick();
    await world.deploy(ROLLBACK);
    expect(started(world)).toContain("start import@1 v1");
  });
});

describe("a restored container in a pod", () => {
  const APP = "shop-app@1.service";

  it("counts as having run, and keeps the hash that it has inherited", async () => {
    const withApp = (lines: string) => [
      ...shop(1),
      pod({ side: {}, app: { lines: `[X-Flotilla]\nWaitFor=shop-db@.service started\n${lines}` } }),
    ];
    const world = await startCheckpointWorld();
    await world.up(withApp(""));
    const { hash } = world.view.units.get(APP).value;
    const routed = withApp("Ingress=shop.test 80");
    await world.up(routed);
    await world.up(routed, { checkpoint: true });

    const { phase } = await world.deploy({ ...ROLLBACK, revision: 2 });
    expect([phase, world.view.units.get(APP).value.hash]).toEqual(["done", hash]);
    const { cause, hash: startedWith } = recordedRunOf(world.view, APP);
    expect([cause, startedWith]).toEqual(["resume", undefined]);
  });

  it("keeps its result if it does not start with the pod, and has completed", async () => {
    const withTool = (version: number) => [
      ...shop(version),
      pod({ side: {}, app: { lines: "StartWithPod=no" } }),
    ];
    const world = await startCheckpointWorld();
    await world.up(withTool(1));
    const completed = () => ({
      launch: launchOf(world.view, APP),
      exit: { code: 0, failed: false },
    });
    const state = world.view.states.get(APP).get("m1").value;
    await world.put("state", `${APP}/m1`, { ...state, run: completed() });
    await world.up(withTool(2), { checkpoint: true });

    const { phase } = await world.deploy(ROLLBACK);
    expect([phase, world.view.desired.get(APP).value.lastRun]).toMatchObject(["done", completed()]);
  });
});

describe("a checkpoint after down", () => {
  it("has the anonymous volumes and host paths of the removed containers", async () => {
    const world = await startCheckpointWorld();
    await world.up(shop(1));
    const unit = "shop-db@1.service";
    const name = anonymousName(unit, "/var/lib/db");
    await world.put("volumeCopy", `${name}@${COPY}/m1`, { unit, destination: "/var/lib/db" });
    await world.put("sticky", "shop-web@1.service", { machine: "m1", machineName: "m1" });
    await world.deploy({ action: "down" });
    const { checkpoint } = await world.plan({ action: "up", services: shop(2), checkpoint: true });
    expect(namesIn(checkpoint.data).sort()).toEqual(
      ["/srv/notes", name, "shop_db", "shop_uploads"].sort(),
    );
    expect(checkpoint.omitted).toEqual([]);
  });

  it("finds the variables of the last revision, which only down -v deletes", async () => {
    const world = await startCheckpointWorld();
    const [own, external] = ["secret:compose.shop.env.web.1", "secret:token"];
    world.resolvers.push(async () => ({ [own]: "1", [external]: "1" }));
    await world.up(shop(1));
    await world.deploy({ action: "down" });
    expect([...retainedReferences(world.view).keys()]).toEqual([own]);
    await world.deploy({ action: "down", volumes: [] });
    expect([...retainedReferences(world.view).keys()]).toEqual([]);
  });

  it("is refused if its revision could not be restored", async () => {
    const world = await startCheckpointWorld();
    await world.up(shop(1));
    await world.deploy({ action: "down" });
    await world.remove("image", IMAGE);
    await expect(world.up(shop(2), { checkpoint: true })).rejects.toMatchObject({
      message: expect.stringContaining("revision 1 could not be restored from it"),
      diagnostics: expect.arrayContaining([expect.stringContaining("db: the image")]),
    });
  });
});

describe("a rollback with data", () => {
  it("creates the volumes again that were removed since", async () => {
    const world = await upgraded(shop, { checkpointPolicy: { exclude: ["/srv/notes"] } });
    await world.deploy({ action: "down" });
    for (const name of ["shop_db", "shop_uploads"]) await removeVolume(world, name);
    const { phase, plan } = await world.deploy({ ...ROLLBACK, revision: 1 });
    expect([phase, world.versions(), world.data()]).toEqual([
      "done",
      [1, 1],
      ["one", "one", "two"],
    ]);
    expect(namesIn(plan.restoresData.omitted)).toEqual(["/srv/notes"]);
    expect([world.ownership.ownerOf("volume", "shop_db"), world.leftovers()]).toEqual(["shop", []]);
  });

  describe("after a volume that stood for a directory was removed", () => {
    const [name, path] = ["shop_site", "/home/ada/site"];
    const site = (version: number) => [service("site", { version, lines: `Volume=${name}:/site` })];
    const request = { ...ROLLBACK, revision: 1 };

    async function removed() {
      const world = await startCheckpointWorld();
      await world.addVolume(name, "m1", { path });
      await world.up(site(1));
      world.disks.m1.set(path, "one");
      await world.up(site(2), { checkpoint: true });
      world.disks.m1.set(path, "two");
      await world.deploy({ action: "down" });
      await removeVolume(world, name);
      return world;
    }

    it("restores the directory, uses it in place again, and can be undone", async () => {
      const world = await removed();
      const { phase, checkpointOf } = await world.deploy(request);
      const volume = listVolumes(world).find((one) => one.name === name);
      expect([phase, volume.path, world.disks.m1.get(path)]).toEqual(["done", path, "one"]);
      const { plan } = await world.deploy({ ...ROLLBACK, revision: checkpointOf });
      expect([world.disks.m1.get(path), plan.restoresData.omitted]).toEqual(["two", []]);
    });

    it("is refused if another project uses that directory now", async () => {
      const world = await removed();
      await world.addVolume("blog_site", "m1", { path }, "blog");
      const content = "[Container]\nImage=localhost/base\nVolume=blog_site:/site\n";
      await world.put("unit", "writer.service", { content, hash: "writer" });
      await expect(world.plan(request)).rejects.toThrow(
        "containers outside the project now write to",
      );
    });
  });

  it("restores a volume that another project reads, in the directory that it has mounted", async () => {
    const world = await startCheckpointWorld();
    await world.up(shop(1));
    world.write("one");
    const content = "[Container]\nImage=localhost/base\nVolume=shop_db:/data:ro\n";
    await world.put("unit", "reader.service", { content, hash: "reader" });
    await world.up(shop(2), { checkpoint: true });
    world.write("two");
    await world.deploy(ROLLBACK);
    expect(world.disks.m2.get(`shop_db@${COPY}`)).toBe("one");
  });

  it("is planned for each checkpoint of the history", async () => {
    const world = await upgraded();
    world.contributed.restoreChecks.push((...which) => whyNotRestorable(world.deployer, ...which));
    const problem = async () => (await world.revisions.list("shop"))[0].checkpoint.problem;
    expect(await problem()).toBeUndefined();
    await world.addVolume("shop_db", "m1");
    expect(await problem()).toContain(
      "the checkpoint of shop_db is on m2, but the volume is on m1",
    );
  });

  it("is marked in the history, and refused in its plan, while a disk has no room", async () => {
    const world = await upgraded();
    world.contributed.restoreChecks.push((...which) => whyNotRestorable(world.deployer, ...which));
    const problem = async (isBrief = false) =>
      (await world.revisions.list("shop", isBrief))[0].checkpoint.problem;
    for (const request of ["check m1", "check m2"]) {
      world.hooks.around = (name, work) =>
        name === request ? Promise.reject(new Error("no room")) : work();
      const reason = `on ${request.split(" ")[1]}: no room`;
      expect([await problem(), await problem(true)]).toEqual([
        expect.stringContaining(reason),
        undefined,
      ]);
      await expect(world.plan(ROLLBACK)).rejects.toThrow(reason);
    }
    world.hooks.around = (_, work) => work();
    expect(await problem()).toBeUndefined();
  });
});

it("copies a checkpoint with a volume that its project has removed since", async () => {
  const world = await upgraded();
  await world.deploy({ action: "down" });
  await removeVolume(world, "shop_db");
  const request = { action: "up", services: [], copy: { from: "shop", checkpointOf: 1 } };
  const { copy, checkpoint } = await world.deployer.plan("old", request, ADMIN);
  expect([copy.volumes.shop_db, namesIn(checkpoint.data)]).toEqual([
    "old_db",
    ["shop_db", "shop_uploads"],
  ]);
});

it("keeps the last checkpoint of a revision that worked, however often an upgrade is retried", async () => {
  const world = await startCheckpointWorld();
  const settings = { checkpoint: true, checkpointPolicy: { keep: 1 } };
  await world.up(shop(1));
  await world.up(shop(2, { act: "fail" }), settings);
  await world.up(shop(3), settings);
  expect(await world.history()).toEqual(["1 checkpoint", "2 failed checkpoint", "3"]);
  await world.up(shop(4), settings);
  expect(await world.history()).toEqual(["1", "2 failed", "3 checkpoint", "4"]);
});

it("keeps it too while other services are updated beside one that has failed", async () => {
  const world = await startCheckpointWorld();
  const settings = { checkpoint: true, checkpointPolicy: { keep: 1 } };
  const update = { atOnce: 1, healthyMs: 0, deadlineMs: 60_000, revert: false, surge: false };
  await world.up([...shop(1), service("proxy")]);
  await world.up([shop(2, { act: "fail", update })[1]], settings);
  for (const version of [2, 3]) await world.up([service("proxy", { version })], settings);
  expect(await world.history()).toEqual(["1 checkpoint", "2 failed", "3 checkpoint", "4"]);
});
