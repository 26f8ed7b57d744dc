import { describe, expect, it } from "vitest";
import { service, startWorld, TENANT } from "../../../../test/support/deployment-world.js";

const data = "shop_data";
const BACKUP_SETTINGS = {
  repository: "/backups",
  repositoryId: "r",
  credentials: "1",
  lineage: "l",
  schedule: "daily",
  verifySchedule: "weekly",
  keep: {},
  since: 0,
};
const LOSES_STANDBY = [{ name: "unprotected-data:standby:shop_data", class: "loses-data" }];

/** A service that mounts the volume, with these options in its VolumePolicy=. */
function mounting(name: string, options = "", more = {}) {
  const policy = options && `[X-Flotilla]\nVolumePolicy=${data} ${options}\n`;
  return service(name, { lines: `Volume=${data}:/data\n${policy}`, ...more });
}
const db = (options = "", more = {}) => mounting("db", options, more);
const planUp = (world, services, more = {}) => world.plan({ action: "up", services, ...more });

function giveStandby(world) {
  const home = { machine: "m1", machineName: "m1", id: "a".repeat(16) };
  return world.put("volume", data, { ...home, standby: { maxLossMs: 10_000 } });
}

describe("a standby", () => {
  /** Revision 2 has added it. */
  async function withStandby(...others) {
    const world = await startWorld();
    await world.up([db(), ...others]);
    const { plan } = await world.up([db("standby=true"), ...others]);
    await giveStandby(world);
    return { ...world, added: plan };
  }

  it("is in the plan that adds or changes it, and in no other", async () => {
    const world = await withStandby();
    const standby = { data, setting: "standby" };
    expect(world.added.protection).toContainEqual({ ...standby, action: "add", maxLossMs: 10_000 });
    for (const version of [1, 2])
      expect((await planUp(world, [db("standby=true", { version })])).protection).toBeUndefined();
    expect(await planUp(world, [db("max-loss=30s")])).toMatchObject({
      protection: [{ ...standby, action: "change", maxLossMs: 30_000 }],
      warnings: [],
    });
  });

  it("is removed only by an up that accepts it", async () => {
    const world = await withStandby();
    const before = world.files();
    await expect(world.up([db()])).rejects.toMatchObject({ consequences: LOSES_STANDBY });
    expect(world.files()).toEqual(before);
    const { plan } = await world.up([db()], { accept: ["unprotected-data"] });
    expect(plan.protection).toEqual([
      { data, setting: "standby", action: "remove" },
      { data, setting: "snapshots", action: "remove" },
    ]);
  });

  it("outlasts down, so the next up must accept its removal", async () => {
    const world = await withStandby();
    await world.deploy({ action: "down" });
    expect((await planUp(world, [db()])).consequences).toMatchObject(LOSES_STANDBY);
  });

  it("stays while no service mounts its volume", async () => {
    const world = await withStandby();
    expect((await planUp(world, [service("db")])).protection).toBeUndefined();
  });

  it("goes with the last service that asks for it", async () => {
    const world = await withStandby(mounting("web"));
    const web = mounting("web", "", { version: 2 });
    expect((await planUp(world, [web], { partial: true })).protection).toBeUndefined();
    expect((await planUp(world, [web], { remove: ["db"] })).consequences).toMatchObject(
      LOSES_STANDBY,
    );
  });

  it("of a volume that a limited caller may not use is not revealed", async () => {
    const world = await startWorld();
    await giveStandby(world);
    const request = { action: "up", services: [db()] };
    expect((await world.plan(request)).consequences).toMatchObject(LOSES_STANDBY);
    expect((await world.plan(request, TENANT)).protection).toBeUndefined();
  });
});

describe("backup settings", () => {
  /** Only the owner of a volume decides about its backups. */
  async function startAsOwner() {
    const world = await startWorld();
    await world.writer.create(["shop"]);
    await world.ownership.claim("shop", "volume", data);
    return world;
  }
  const backups = (setting) => ({ backups: [{ service: "db", target: "/data", ...setting }] });

  it.each([
    ["the unit's file", db("backup=none")],
    ["the service's settings", db("", backups({ method: "none" }))],
  ])(
    "in %s are turned off only if that is accepted, or the cluster has none",
    async (_, excluded) => {
      const world = await startAsOwner();
      await world.up([excluded, service("web")]);
      const { plan } = await world.up([db(), service("web", { version: 2 })]);
      expect(plan.protection).toEqual([{ data, setting: "backup", action: "add" }]);
      expect((await planUp(world, [excluded])).consequences).toBeUndefined();
      await world.put("backupSettings", "cluster", BACKUP_SETTINGS);
      await expect(world.up([excluded])).rejects.toMatchObject({
        consequences: [{ name: "unprotected-data:backup:shop_data" }],
      });
    },
  );

  it("are named without their values, also if no service changes", async () => {
    const world = await startAsOwner();
    for (const version of [1, 2, 1]) await world.up([db("", { version })]);
    const dump = db("", backups({ method: "dump", command: "dump --password=a" }));
    const protection = [
      { data, setting: "backup", action: "change", changed: ["method", "command"] },
    ];
    expect((await world.up([dump])).plan.protection).toEqual(protection);
    expect((await planUp(world, [dump])).protection).toBeUndefined();
    const plan = await world.plan({ action: "rollback", revision: 1, revertProtection: true });
    expect(plan).toMatchObject({ services: [], protection });
  });
});
