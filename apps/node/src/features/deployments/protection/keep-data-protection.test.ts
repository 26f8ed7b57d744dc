import { describe, expect, it } from "vitest";
import { pod, service, startWorld } from "../../../../test/support/deployment-world.js";
import { volumeResolver } from "../../volumes/resolver.js";

const data = "shop_data";
const ROLLBACK = { action: "rollback" };

/** The lines that mount the volume, with these options in its VolumePolicy=. */
function mount(options = "", target = "/data") {
  const policy = options && `[X-Flotilla]\nVolumePolicy=${data} ${options}\n`;
  return `Volume=${data}:${target}\n${policy}`;
}
const db = (version: number, options = "", more = {}) =>
  service("db", { version, lines: mount(options), ...more });
const backups = (setting, target = "/data") => ({
  backups: [{ service: "db", target, ...setting }],
});

/** Deploys each list of services as a revision. */
async function deployed(...revisions) {
  const world = await startWorld();
  await world.writer.create(["shop"]);
  await world.ownership.claim("shop", "volume", data);
  for (const services of revisions) {
    const { phase } = await world.up(services, { accept: ["unprotected-data"] });
    expect(phase).toBe("done");
  }
  return world;
}

function giveStandby(world) {
  const home = { machine: "m1", machineName: "m1", id: "a".repeat(16) };
  return world.put("volume", data, { ...home, standby: { maxLossMs: 30_000 } });
}

describe("a rollback", () => {
  const inPod = (version, options) => pod({ web: {}, db: { version, lines: mount(options) } });

  it.each([
    ["of a service", [db(1)], [db(2, "max-loss=30s")]],
    ["with another limit", [db(1, "standby=true")], [db(2, "max-loss=30s")]],
    ["of a pod's container", [inPod(1, "")], [inPod(2, "max-loss=30s")]],
    [
      "of a service that it removes",
      [db(1)],
      [db(2), service("b", { lines: mount("max-loss=30s") })],
    ],
  ])("keeps the standby %s", async (_, first, second) => {
    const world = await deployed(first, second);
    await giveStandby(world);
    const { phase, plan, warnings } = await world.deploy(ROLLBACK);
    expect([phase, plan.protection]).toEqual(["done", undefined]);
    expect(world.events).toContain("up db@1 v1");
    expect(world.files()["shop-db@1.service"]).toContain(`VolumePolicy=${data} max-loss=30`);
    expect(warnings).toEqual([
      expect.stringMatching(/keeps the present standby.*--revert-protection/),
    ]);
  });

  it("keeps the standby of a project that is down", async () => {
    const world = await deployed([db(1)], [db(2, "max-loss=30s")]);
    await giveStandby(world);
    await world.deploy({ action: "down" });
    expect((await world.deploy({ ...ROLLBACK, revision: 1 })).phase).toBe("done");
    expect(world.files()["shop-db@1.service"]).toMatch(/V=1.*max-loss=30s/s);
  });

  it("does not touch a service that differs only in its standby, unless it reverts the protection", async () => {
    const world = await deployed([db(1)], [db(1, "max-loss=30s")]);
    await giveStandby(world);
    expect((await world.plan(ROLLBACK)).services).toEqual([]);

    const { plan } = await world.deploy({ ...ROLLBACK, revertProtection: true });
    expect(plan.protection).toContainEqual({ data, setting: "standby", action: "remove" });
    expect(world.files()["shop-db@1.service"]).not.toContain("VolumePolicy");
  });

  const dump = { method: "dump", command: "pg_dumpall" };
  const moved = service("db", { version: 2, lines: mount("", "/new"), ...backups(dump, "/new") });
  it.each([
    ["snapshots", db(1), db(2, "snapshots=true")],
    ["backups that a file had turned off", db(1, "backup=none"), db(2)],
    ["backups that a setting had turned off", db(1, "", backups({ method: "none" })), db(2)],
    ["a schedule", db(1, "backup=stop"), db(2, 'backup-schedule="Mon 02:30"')],
    ["a dump", db(1), db(2, "", backups(dump))],
    ["a dump of data that has another path now", db(1), moved],
  ])("keeps %s", async (_, first, second) => {
    const world = await deployed([first], [second]);
    expect((await world.plan({ ...ROLLBACK, revertProtection: true })).protection).toBeDefined();
    const { phase, plan } = await world.deploy(ROLLBACK);
    expect([phase, plan.protection]).toEqual(["done", undefined]);
    expect(world.events).toContain("up db@1 v1");
  });

  it("brings back a standby that was removed since", async () => {
    const world = await deployed([db(1, "standby=true")], [db(2)]);
    const { protection } = await world.plan(ROLLBACK);
    expect(protection).toContainEqual(
      expect.objectContaining({ setting: "standby", action: "add" }),
    );
  });
});

it("names the protection that the rollback of a single unit would remove", async () => {
  const world = await deployed([db(1, "standby=true")]);
  const lost = (options) =>
    volumeResolver(world.view).changedProtection([
      { name: "shop-db@1.service", content: db(0, options).content },
    ]);
  expect(lost("max-loss=30s")).toEqual([]);
  expect(lost("backup=none")).toEqual([
    "volume shop_data would lose its standby",
    "shop_data would be left out of backups",
  ]);
});
