import { randomUUID } from "node:crypto";
import { describe, expect, it } from "vitest";
import { shop, startCheckpointWorld } from "../../../../test/support/checkpoint-world.js";
import { ADMIN, service } from "../../../../test/support/deployment-world.js";
import { tieOf } from "../../../state/placement/ties.js";
import { parseUnit } from "../../../state/units/unit-models.js";
import { ownedVolumes } from "../../projects/index.js";
import { Binder } from "../../volumes/controller/binder.js";
import { anonymousName } from "../../volumes/index.js";

const ROLLBACK = { action: "rollback", data: true };
const COPY = "0000000000aaaaaa";
const namesIn = (all) => all.map(({ name }) => name);
const inCopy = (one) => JSON.parse(JSON.stringify(one).replaceAll("shop", "try"));

describe("an anonymous volume", () => {
  const unit = "shop-cache@1.service";
  const services = (version: number) => [service("cache", { version }), service("web")];
  const machineFor = (world, name: string) =>
    tieOf(parseUnit(name, service("cache").content).model, world.view)?.machine;
  const bind = (world) => new Binder(world).run(world.leadership());

  async function startWithCache() {
    const world = await startCheckpointWorld();
    await world.put("schedule", unit, { machine: "m2", reason: "" });
    await world.up(services(1));
    await world.put("owner", "unit/shop-cache", { project: "shop" });
    const key = `${anonymousName(unit, "/data")}@${COPY}/m2`;
    await world.put("volumeCopy", key, { unit, destination: "/data" });
    return { ...world, key };
  }

  async function copy(world, names: string[]) {
    const id = randomUUID();
    const wanted = names.map((name) => inCopy(service(name)));
    const request = { action: "up", services: wanted, copy: { from: "shop" } };
    await world.deployer.submit("try", id, { request }, ADMIN);
    while (world.deployments.get("try", id).record.phase !== "done") await world.tick();
  }

  it("draws the container of a copy to its machine, and keeps it there", async () => {
    const world = await startWithCache();
    const own = "try-cache@1.service";
    await copy(world, ["cache"]);
    await bind(world);
    expect(machineFor(world, own)).toBe("m2");
    await world.put("state", `${own}/m2`, world.view.states.get(own).get("m1").value);
    await bind(world);
    expect(world.view.records.sticky.get(own).value).toMatchObject({
      machine: "m2",
      anonymous: true,
    });
  });

  it("is copied for a service that the copy starts later, and belongs to the copy", async () => {
    const world = await startWithCache();
    const own = "try-cache@1.service";
    await copy(world, ["web"]);
    expect([...ownedVolumes("try", world).keys()]).toContain(anonymousName(own, "/data"));
    expect(machineFor(world, own)).toBe("m2");
  });

  it("draws its container back in a rollback after down, unless it is deleted", async () => {
    const world = await startWithCache();
    await world.up(services(2), { checkpoint: true });
    await world.deploy({ action: "down" });
    await world.remove("schedule", unit);
    await world.deploy({ ...ROLLBACK, revision: 1 });
    await bind(world);
    expect(machineFor(world, unit)).toBe("m2");
    await world.remove("volumeCopy", world.key);
    await bind(world);
    expect(machineFor(world, unit)).toBeUndefined();
  });
});

describe("a path inside another", () => {
  it("is spared by a rollback if it opts out", async () => {
    const world = await startCheckpointWorld();
    const checkpointPolicy = { exclude: ["/srv/notes/media", "/srv/other"] };
    await world.up(shop(1));
    await world.up(shop(2), { checkpoint: true, checkpointPolicy });
    const { program } = await world.deployer.submit(
      "shop",
      randomUUID(),
      { request: ROLLBACK },
      ADMIN,
    );
    const { targets } = program.tasks[0].steps.at(-1).job;
    expect(targets.flatMap(({ spared = [] }) => spared)).toEqual(["/srv/notes/media"]);
  });

  it("is all that a rollback restores, if the project only reads the outer one", async () => {
    const world = await startCheckpointWorld();
    await world.addVolume("shop.bind.all", "m1", { path: "/srv/shop" });
    const lines = "Volume=shop.bind.all:/app:ro\nVolume=shop.bind.all:/data:subpath=data";
    await world.up([service("web", { lines })]);
    await world.up([service("web", { lines, version: 2 })], { checkpoint: true });
    const { program } = await world.deployer.submit(
      "shop",
      randomUUID(),
      { request: ROLLBACK },
      ADMIN,
    );
    expect(program.tasks[0].steps.at(-1).job.targets).toContainEqual(
      expect.objectContaining({ name: "shop.bind.all", only: ["data"] }),
    );
  });

  it("is copied from the checkpoint of the outer one", async () => {
    const world = await startCheckpointWorld();
    await world.addVolume("shop.bind.all", "m1", { path: "/srv/shop" });
    await world.addVolume("shop.bind.db", "m1", { path: "/srv/shop/data/db" });
    const lines = "Volume=shop.bind.all:/all\nVolume=shop.bind.db:/db";
    await world.up([service("web", { lines })]);
    await world.up([service("web", { lines, version: 2 })], { checkpoint: true });
    const request = { action: "up", services: [], copy: { from: "shop", checkpointOf: 1 } };
    const { program } = await world.deployer.submit("old", randomUUID(), { request }, ADMIN);
    expect(program.plan.checkpoint.omitted).toEqual([]);
    expect(program.tasks[0].steps[0].job.targets).toContainEqual(
      expect.objectContaining({ name: "old.bind.db", subpath: "data/db" }),
    );
  });
});

describe("the backup settings of a subpath", () => {
  async function partWith(setting: object, request: object, project = "shop") {
    const world = await startCheckpointWorld();
    const services = [
      service("web", { lines: "Volume=shop_uploads:/data" }),
      service("broker", {
        lines: "Volume=shop_uploads:/queue:subpath=broker",
        backups: [{ service: "broker", target: "/queue", ...setting }],
      }),
    ];
    await world.up(services);
    const up = { action: "up", services, ...request };
    const { program } = await world.deployer.submit(project, randomUUID(), { request: up }, ADMIN);
    return program.tasks[0].steps[0].job.parts.find(({ name }) => name === "shop_uploads");
  }

  it("make a checkpoint stop the writers of its volume, unless it opts out", async () => {
    const pauseWith = async (exclude: string[]) =>
      (await partWith({ method: "stop" }, { checkpoint: true, checkpointPolicy: { exclude } }))
        .pause;
    expect(await pauseWith([])).toBe("stop");
    expect(await pauseWith(["shop_uploads/broker"])).toBe("freeze");
  });

  it.for([
    ["shop", { checkpoint: true }],
    ["try", { services: [], copy: { from: "shop" } }],
  ] as const)("have their before command run for project %s", async ([project, request]) => {
    expect(await partWith({ before: "flush" }, request, project)).toMatchObject({
      pause: "freeze",
      before: [{ unit: "shop-broker@1.service", command: "flush" }],
    });
  });
});

it("does not count a path that no service mounts as data that a rollback lacks", async () => {
  const world = await startCheckpointWorld();
  await world.addVolume("shop_script", "m1", { path: "/home/me/upgrade.sh" });
  await world.up(shop(1));
  await world.up(shop(2), { checkpoint: true });
  const { checkpoint, restoresData } = await world.plan(ROLLBACK);
  expect([namesIn(checkpoint.omitted), restoresData.omitted]).toEqual([["shop_script"], []]);
});

it("names the writable uploads that a checkpoint, a rollback and a copy leave out", async () => {
  const world = await startCheckpointWorld();
  const lines = ["/app/db.json", "/etc/app", "/app/app.yml", "/app/static:ro"]
    .map((target, index) => `Volume=%C/flotilla-compose/%n/${index}/content:${target}`)
    .join("\n");
  await world.up([service("web", { lines })]);
  const up = await world.up([service("web", { lines, version: 2 })], { checkpoint: true });
  const request = { action: "up", services: [], copy: { from: "shop" } };
  const omitted = [
    up.plan.checkpoint.omitted,
    (await world.plan(ROLLBACK)).restoresData.omitted,
    (await world.deployer.plan("try", request, ADMIN)).checkpoint.omitted,
  ];
  expect(omitted.map(namesIn)).toEqual(
    Array(3).fill(["web:/app/app.yml", "web:/app/db.json", "web:/etc/app"]),
  );
});

it("does not name the source's volume in the checkpoint of a copy", async () => {
  const world = await startCheckpointWorld();
  await world.up(shop(1));
  const services = [inCopy(service("web"))].map((one) => ({
    ...one,
    content: one.content.replace("Network=", "Volume=shop_db:/db\nNetwork="),
  }));
  const id = randomUUID();
  const request = { action: "up", services, copy: { from: "shop" } };
  await world.deployer.submit("try", id, { request }, ADMIN);
  while (world.deployments.get("try", id).record.phase !== "done") await world.tick();
  await world.writer.update("try", (known) => ({
    record: { ...known, copy: { ...known.copy, state: "ready" } },
  }));
  const plan = await world.deployer.plan(
    "try",
    { action: "up", services, checkpoint: true },
    ADMIN,
  );
  expect(namesIn(plan.checkpoint.omitted)).not.toContain("shop_db");
});

describe("a rollback with data", () => {
  it("leaves a service stopped that was stopped at the checkpoint too", async () => {
    const world = await startCheckpointWorld();
    await world.up(shop(1));
    await world.deploy({ action: "stop", services: ["web"] });
    await world.up([shop(2)[0]], { checkpoint: true });
    await world.deploy(ROLLBACK);
    expect(world.versions()).toEqual([1, "loaded"]);
  });

  it("warns if its revision had failed, and names the last one that worked", async () => {
    const world = await startCheckpointWorld();
    await world.up(shop(1));
    for (const _ of [1, 2]) await world.up(shop(2, { act: "fail" }), { checkpoint: true });
    expect((await world.plan(ROLLBACK)).warnings).toContainEqual(
      expect.stringMatching(/revision 2 had failed.*that worked is 1$/),
    );
    expect((await world.plan({ ...ROLLBACK, revision: 1 })).warnings).toEqual([]);
  });

  it("also warns if no revision that worked has a checkpoint", async () => {
    const world = await startCheckpointWorld();
    await world.up(shop(1));
    await world.up(shop(2, { act: "fail" }));
    await world.up(shop(3), { checkpoint: true });
    expect((await world.plan({ ...ROLLBACK, revision: 2 })).warnings).toEqual([
      "warning: revision 2 had failed, so its data may be partly migrated",
    ]);
  });
});

it.for([
  ["a renamed service", { lines: "Volume=shop_db:/data" }, 1],
  ["a new job", { job: true }, 1],
  ["a new service without the project's data", {}, undefined],
])("follows the policy when %s brings a new image", async ([, more, revision]) => {
  const world = await startCheckpointWorld();
  await world.up(shop(1), { checkpointPolicy: { keep: 2 } });
  const added = service("new", more);
  const services = [{ ...added, content: added.content.replace("/base", "/other") }];
  expect((await world.plan({ action: "up", services })).checkpoint?.revision).toBe(revision);
});

describe("the volumes of a copy", () => {
  const planCopy = (world, lines: string) => {
    const services = [inCopy(service("web", { lines }))];
    return world.deployer.plan("try", { action: "up", services, copy: { from: "shop" } }, ADMIN);
  };

  it("include one whose name is made from the project's", async () => {
    const world = await startCheckpointWorld();
    await world.addVolume("data-of-shop", "m1");
    const lines = "Volume=data-of-shop:/data";
    await world.up([service("web", { lines })]);
    const { copy } = await planCopy(world, `${lines}\nVolume=other:/other`);
    expect(copy.files["try-web@.service"]).toContain(
      `Volume=${copy.volumes["data-of-shop"]}:/data`,
    );
    expect(copy.changes).toEqual([["create", "volume try.other", "shop has no such volume"]]);
  });

  it("are named if they exist before their data is copied", async () => {
    const world = await startCheckpointWorld();
    const lines = "Volume=shop_uploads:/uploads";
    await world.up([service("web", { lines })]);
    world.hooks.around = () => Promise.reject(new Error("no room"));
    const request = { action: "up", services: [inCopy(service("web", { lines }))] };
    const body = { request: { ...request, copy: { from: "shop" } } };
    await world.deployer.submit("try", randomUUID(), body, ADMIN);
    while (world.deployments.list("try").at(-1).record.phase === "running") await world.tick();
    await world.addVolume("try_uploads", "m1", {}, "try");
    expect((await planCopy(world, lines)).checkpoint.omitted).toEqual([
      { name: "shop_uploads", reason: expect.stringContaining("try_uploads exists already") },
    ]);
  });

  it("do not include a path that the source no longer mounts", async () => {
    const world = await startCheckpointWorld();
    for (const name of ["old", "new"]) {
      await world.addVolume(`shop.bind.${name}`, "m1", { path: `/srv/shop/${name}` });
      await world.up([service("web", { lines: `Volume=shop.bind.${name}:/conf:ro` })]);
    }
    const plan = await planCopy(world, "Volume=shop.bind.new:/conf:ro");
    expect(namesIn(plan.checkpoint.data)).toContain("shop.bind.new");
    expect(JSON.stringify(plan)).not.toContain("bind.old");
  });

  it("include a directory that the source only reads in place", async () => {
    const world = await startCheckpointWorld();
    await world.addVolume("shop.bind.media", "m1", { path: "/srv/shop/media" });
    const lines = "Volume=shop.bind.media:/media:ro";
    await world.up([service("web", { lines })]);
    const { checkpoint } = await planCopy(world, lines);
    expect(namesIn(checkpoint.data)).toContain("shop.bind.media");

    await world.up([service("web", { lines, version: 2 })], { checkpoint: true });
    const request = { action: "up", services: [], copy: { from: "shop", checkpointOf: 1 } };
    const id = randomUUID();
    await world.deployer.submit("old", id, { request }, ADMIN);
    while (world.deployments.get("old", id).record.phase === "running") await world.tick();
    expect([...world.view.records.volume.keys()]).toEqual(
      expect.arrayContaining(["old.bind.media", "old_db"]),
    );
  });
});

it("does not count a read-only path as data that a rollback lacks", async () => {
  const world = await startCheckpointWorld();
  await world.addVolume("shop_conf", "m1", { path: "/home/me/site.conf" });
  const lines = "Volume=shop_conf:/conf:ro\nVolume=/etc/localtime:/etc/localtime:ro";
  const proxy = service("proxy", { lines });
  await world.up([...shop(1), proxy]);
  await world.up([...shop(2), proxy], { checkpoint: true });
  expect((await world.plan(ROLLBACK)).restoresData.omitted).toEqual([]);
});
