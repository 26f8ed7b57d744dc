import { describe, expect, it } from "vitest";
import { NOW, SETTINGS, startBackupState } from "../../../../test/support/backup-state.js";
import { listItems } from "../items.js";
import { editRecords } from "../recovery/rehome.js";
import { planRestore, unitsOf } from "./plan-restore.js";
import { restoreSnapshots } from "./restore.js";
import { adviseRestore } from "./restore-advice.js";

/** Returns the snapshots that a backup would make now, and records them. */
async function backUp(cluster) {
  await cluster.put("backupSettings", "cluster", SETTINGS);
  const items = listItems(cluster).filter(({ method }) => method !== "none");
  for (const { key, method } of items) {
    const last = { at: NOW, snapshot: key, method };
    await cluster.put("backupResult", key, { attemptedAt: NOW, failures: 0, last });
  }
  return items.map(({ key, type, name, method, project }) => ({
    id: key,
    item: key,
    time: NOW,
    format: "2",
    [type]: name,
    method,
    project,
  }));
}

function plan(cluster, snapshots, request) {
  const { steps, notices } = planRestore(cluster, listItems(cluster), snapshots, request);
  const consequences = notices.consequences.map(({ name }) => name);
  const places = steps.map(({ name, machine }) => `${name} ${machine}`).sort();
  return { places, warnings: notices.warnings, consequences, units: unitsOf(cluster, steps) };
}

describe("the restore of a project", () => {
  /** `shop` also mounts a volume of `shop_db`, one without an owner, and a path that both use. */
  async function twoProjects() {
    const cluster = await startBackupState();
    const volumes = ["shop_data", "custom", "shop_db_data", "shop_external", "/srv/a", "/srv/both"];
    await cluster.unit("shop-web", volumes.map((one, i) => `Volume=${one}:/${i}`).join("\n"));
    await cluster.unit("shop_db-db", "Volume=shop_db_data:/a\nVolume=/srv/both:/b");
    const owned = {
      shop: ["unit/shop-web", "volume/shop_data", "volume/custom"],
      shop_db: ["unit/shop_db-db", "volume/shop_db_data"],
    };
    for (const [project, ids] of Object.entries(owned)) {
      for (const id of ids) await cluster.put("owner", id, { project });
    }
    return cluster;
  }
  const OWN = ["/srv/a m2", "/srv/both m2", "custom m2", "shop_data m2"];

  it("takes what the project's records own, and the paths that it writes to", async () => {
    const cluster = await twoProjects();
    const snapshots = await backUp(cluster);
    expect(plan(cluster, snapshots, { project: "shop" }).places).toEqual(OWN);
    expect(plan(cluster, snapshots, { project: "shop_db" }).places).toEqual([
      "/srv/both m2",
      "shop_db_data m2",
    ]);
    expect(plan(cluster, snapshots, { project: "shop", as: "new" }).places).toEqual([
      "new_data m1",
    ]);
  });

  it("replaces the volumes of another project, but only its own", async () => {
    const cluster = await twoProjects();
    const snapshots = await backUp(cluster);
    await cluster.unit("staging-web", "Volume=staging_data:/a", "", "m3");
    const request = { project: "shop", as: "staging" };
    expect(() => plan(cluster, snapshots, request)).toThrow("staging_data exists already");
    await cluster.put("owner", "volume/staging_data", { project: "staging" });
    expect(plan(cluster, snapshots, request)).toMatchObject({
      places: ["staging_data m3"],
      units: ["staging-web.service"],
    });
    const single = { volume: "shop_data", as: "staging_data" };
    expect(() => plan(cluster, snapshots, single)).toThrow("staging_data exists already");
  });

  it("ignores the tags of release b23d775c, which name a project that mounted the data", async () => {
    const cluster = await twoProjects();
    const all = await backUp(cluster);
    for (const project of ["shop", "shop_db", undefined]) {
      const snapshots = all.map((one) => ({ ...one, format: undefined, project }));
      expect(plan(cluster, snapshots, { project: "shop" }).places).toEqual(OWN);
    }
  });

  it("says that an anonymous volume needs its unit, if the project is down", async () => {
    const cluster = await twoProjects();
    const snapshots = await backUp(cluster);
    const volume = "anon-shop-old-1-de04d8053885";
    const owner = { unit: "shop-old@1.service", destination: "/data" };
    await cluster.put("volumeCopy", `${volume}@0123456789abcdef/m2`, owner);
    const own = { id: volume, item: volume, time: NOW, format: "2", volume, project: "shop" };
    expect(plan(cluster, [...snapshots, own], { project: "shop" })).toMatchObject({
      places: OWN,
      consequences: [`not-restored:${volume}`],
    });
  });

  it("needs no decision for a complete backup, or about data that the project no longer has", async () => {
    const cluster = await twoProjects();
    const old = {
      id: "old",
      item: "path:m2:old",
      time: NOW - 1,
      path: "/srv/old",
      project: "shop",
    };
    const snapshots = [old, ...(await backUp(cluster))];
    expect(plan(cluster, snapshots, { project: "shop" })).toMatchObject({
      places: OWN,
      warnings: [expect.stringContaining("no unit mounts /srv/old")],
      consequences: [],
    });
  });

  it("needs a decision about a dump, and about data that another project cannot get", async () => {
    const cluster = await twoProjects();
    const mounts = "Volume=shop_data:/a\nVolume=custom:/b\nVolume=/srv/a:/c";
    await cluster.unit("shop-web", mounts, "VolumePolicy=custom backup-command=true");
    const snapshots = await backUp(cluster);
    const needed = (request) => plan(cluster, snapshots, request).consequences;
    expect(needed({ project: "shop" })).toEqual(["not-restored:custom"]);
    expect(needed({ project: "shop", as: "new" })).toEqual([
      "not-restored:custom",
      "not-restored:/srv/a",
    ]);
    expect(needed({ volume: "shop_data" })).toEqual([]);
  });

  it("begins only once the request accepts the loss of another project's writes", async () => {
    const cluster = await twoProjects();
    const all = await backUp(cluster);
    const director = { ...cluster, operations: { run: async () => "begun" } };
    const restore = (request) =>
      restoreSnapshots(director, undefined, all, all, request, async () => {});
    await expect(restore({ project: "shop" })).rejects.toMatchObject({
      code: "not-accepted",
      consequences: [{ name: "shared-data:shop_db-db.service" }],
    });
    expect(await restore({ project: "shop", accept: ["shared-data"] })).toBe("begun");
    expect(await restore({ volume: "/srv/both" })).toBe("begun");
  });

  it("replaces files that may be the system's only on request", async () => {
    const cluster = await twoProjects();
    await cluster.unit("shop-web", "Volume=/etc/shop:/a\nVolume=/etc/crontab:/b");
    const snapshots = (await backUp(cluster)).map((one) =>
      one.path === "/etc/crontab" ? { ...one, file: "yes" } : one,
    );
    expect(plan(cluster, snapshots, { project: "shop" })).toMatchObject({
      places: ["/etc/shop m2", "custom m2", "shop_data m2"],
      consequences: ["not-restored:/etc/crontab"],
    });
    expect(plan(cluster, snapshots, { volume: "/etc/crontab" }).places).toEqual([
      "/etc/crontab m2",
    ]);
    await cluster.remove("machine", "m2");
    const { consequences } = plan(cluster, snapshots, { project: "shop", machine: "m3" });
    expect(consequences).toContain("shared-data:/etc/shop");
  });

  it("leaves alone the data that is excluded or has no backup, and says so", async () => {
    const cluster = await twoProjects();
    const snapshots = (await backUp(cluster)).filter(({ volume }) => volume !== "shop_data");
    const mounts = "Volume=shop_data:/a\nVolume=custom:/b\nVolume=/srv/a:/c";
    await cluster.unit("shop-web", mounts, "VolumePolicy=custom backup=none");
    expect(plan(cluster, snapshots, { project: "shop" })).toMatchObject({
      places: ["/srv/a m2"],
      warnings: [expect.stringContaining("custom is excluded from backups")],
      consequences: ["not-restored:shop_data"],
    });
    expect(plan(cluster, snapshots, { volume: "custom" }).places).toEqual(["custom m2"]);
  });

  it("leaves a local path as it is, apart from what the project writes to", async () => {
    const cluster = await startBackupState();
    await cluster.put("owner", "unit/shop-web", { project: "shop" });
    await cluster.put("owner", "volume/folder", { project: "shop" });
    async function planWith(mounts, request = { project: "shop" }) {
      await cluster.unit("shop-web", mounts);
      await cluster.put("volumeCopy", "folder@0123456789abcdef/m2", { path: "/home/me/shop" });
      return planRestore(cluster, listItems(cluster), await backUp(cluster), request);
    }

    const readOnly = "Volume=folder:/app:ro";
    await expect(planWith(readOnly)).rejects.toMatchObject({
      hint: "to restore all of it: flotilla backup restore /home/me/shop",
    });
    expect((await planWith(readOnly, { volume: "/home/me/shop" })).steps).toHaveLength(1);
    expect(await planWith(`${readOnly}\nVolume=/srv/a:/a`)).toMatchObject({
      steps: [{ name: "/srv/a" }],
      notices: {
        warnings: [expect.stringContaining("project shop only reads /home/me/shop;")],
        consequences: [],
      },
    });
    const inner = "Mount=type=volume,source=folder,target=/data,subpath=var/data";
    expect((await planWith(`${readOnly}\n${inner}`)).steps[0].only).toEqual(["var/data"]);
    expect((await planWith("Volume=folder:/app")).steps[0].only).toBeUndefined();
  });

  it("restores a writable single file whole, and without a warning", async () => {
    const cluster = await startBackupState();
    await cluster.put("owner", "unit/shop-web", { project: "shop" });
    await cluster.put("owner", "volume/db", { project: "shop" });
    await cluster.unit("shop-web", "Mount=type=volume,source=db,target=/app.db,subpath=content");
    await cluster.put("volumeCopy", "db@0123456789abcdef/m2", { path: "/home/me/app.db" });
    const snapshots = (await backUp(cluster)).map((one) => ({ ...one, file: "yes" }));
    const planned = planRestore(cluster, listItems(cluster), snapshots, { project: "shop" });
    expect(planned.notices.warnings).toEqual([]);
    expect(planned.steps.map(({ name, only }) => [name, only])).toEqual([["db", undefined]]);
  });

  it("brings a deleted volume back on the machine of the project's other data", async () => {
    const cluster = await twoProjects();
    const snapshots = await backUp(cluster);
    await cluster.remove("volume", "custom");
    await cluster.remove("volumeCopy", "custom@0123456789abcdef/m2");
    expect(plan(cluster, snapshots, { volume: "custom" }).places).toEqual(["custom m2"]);
  });

  it("brings a deleted volume back, unless its name has gone to another project", async () => {
    const cluster = await twoProjects();
    const snapshots = await backUp(cluster);
    await cluster.remove("volume", "custom");
    await cluster.remove("volumeCopy", "custom@0123456789abcdef/m2");
    await cluster.remove("owner", "volume/custom");
    await cluster.put("owner", "volume/shop_data", { project: "shop_db" });
    const { places, consequences } = plan(cluster, snapshots, { project: "shop" });
    expect(places).toEqual(["/srv/a m2", "/srv/both m2", "custom m2"]);
    expect(consequences).toEqual(["not-restored:shop_data"]);
    expect(plan(cluster, snapshots, { project: "shop_db" }).places).toEqual([
      "/srv/both m2",
      "shop_db_data m2",
    ]);
  });
});

describe("the data of a lost machine", () => {
  const sticky = (cluster, unit, machine = "m2") =>
    cluster.put("sticky", `${unit}.service`, { machine, machineName: machine });

  it("takes its sticky unit along, with all of that unit's paths", async () => {
    const cluster = await startBackupState();
    await cluster.unit("a", "Volume=/srv/a:/a\nVolume=/srv/b:/b", "Sticky=yes");
    await sticky(cluster, "a");
    const snapshots = await backUp(cluster);
    expect(plan(cluster, snapshots, { volume: "/srv/a" })).toMatchObject({
      places: ["/srv/a m2"],
      units: [],
    });
    await cluster.remove("machine", "m2");
    expect(plan(cluster, snapshots, { volume: "/srv/a", machine: "m3" })).toMatchObject({
      places: ["/srv/a m3", "/srv/b m3"],
      units: ["a.service"],
    });
  });

  it("can be restored for a unit that a restored cluster has unloaded", async () => {
    const cluster = await startBackupState();
    await cluster.unit("a", "Volume=/srv/a:/a");
    const snapshots = await backUp(cluster);
    await cluster.remove("schedule", "a.service");
    expect(() => plan(cluster, snapshots, { volume: "/srv/a" })).toThrow("no unit mounts");
    expect(plan(cluster, snapshots, { volume: "/srv/a", machine: "m3" }).places).toEqual([
      "/srv/a m3",
    ]);
  });

  it("is advised in a cluster that was restored from its first backup, without its data", async () => {
    const cluster = await startBackupState();
    await cluster.unit("a", "Volume=data:/a");
    await cluster.put("backupSettings", "cluster", SETTINGS);
    const up = cluster.value("machine", "m1");
    await editRecords(cluster.store, {
      machine: { id: "m1", name: "m1", directoryId: "m1" },
      manifest: { keyPrefix: "/flotilla/", items: listItems(cluster) },
      newest: new Map([["volume:data", { id: "1", time: NOW, method: "stop" }]]),
      copies: new Map(),
      images: [],
    });
    await cluster.put("machine", "m1", up);
    expect(adviseRestore(cluster, { units: [], volumes: ["data"] }, "m1").commands).toEqual([
      "flotilla backup restore data --machine m1",
    ]);
  });

  it("is advised for a path whose new machine is lost before the next backup", async () => {
    const cluster = await startBackupState();
    await cluster.unit("a", "Volume=/srv/a:/a", "Sticky=yes");
    await sticky(cluster, "a");
    const [snapshot] = await backUp(cluster);
    const up = cluster.value("machine", "m1");
    await editRecords(cluster.store, {
      machine: { id: "m3", name: "m3", directoryId: "m3" },
      manifest: { keyPrefix: "/flotilla/", items: listItems(cluster) },
      newest: new Map([[snapshot.item, snapshot]]),
      copies: new Map([[snapshot.item, { id: "", isPooled: false }]]),
      images: [],
    });
    await cluster.put("machine", "m1", up);
    expect(adviseRestore(cluster, { units: ["a.service"], volumes: [] }, "m1")?.commands).toEqual([
      "flotilla backup restore /srv/a --machine m1",
    ]);
  });

  it("never replaces the data of another replica at the same path", async () => {
    const cluster = await startBackupState();
    for (const [unit, machine] of [
      ["a@1", "m1"],
      ["a@2", "m2"],
    ]) {
      await cluster.unit(unit, "Volume=/srv/a:/a", "Sticky=yes", machine);
      await sticky(cluster, unit, machine);
    }
    const snapshots = await backUp(cluster);
    await cluster.remove("machine", "m2");
    expect(() => plan(cluster, snapshots, { volume: "/srv/a", machine: "m1" })).toThrow(
      "m1 has other data",
    );
    const lost = { units: ["a@2.service"], volumes: [] };
    expect(adviseRestore(cluster, lost, "m1")).toBeUndefined();
    expect(adviseRestore(cluster, lost, "m3").commands).toEqual([
      "flotilla backup restore /srv/a --machine m3",
    ]);
    expect(plan(cluster, snapshots, { volume: "/srv/a", machine: "m3" }).places).toEqual([
      "/srv/a m3",
    ]);
  });

  const cases = ["stop", "live", "snapshot", "dump", "none"].flatMap((method) =>
    ["none", "up", "down"].map((standby) => [method, standby]),
  );
  it.each(cases)(
    "is advised only if the restore accepts it: %s, standby %s",
    async (method, standby) => {
      const cluster = await startBackupState();
      const command = method === "dump" ? " backup-command=true" : "";
      await cluster.unit("a", "Volume=data:/a", `VolumePolicy=data backup=${method}${command}`);
      if (standby !== "none") {
        const record = {
          ...cluster.value("volume", "data"),
          standby: { machine: "m3", maxLossMs: 1 },
        };
        await cluster.put("volume", "data", record);
      }
      const advise = () =>
        adviseRestore(cluster, { units: ["a.service"], volumes: ["data"] }, "m1");
      const lost = cluster.value("machine", "m2");
      await cluster.remove("machine", "m2");
      if (standby === "down") await cluster.remove("machine", "m3");
      await cluster.put("backupSettings", "cluster", SETTINGS);
      expect(advise()).toBeUndefined();
      await cluster.put("machine", "m2", lost);
      const snapshots = await backUp(cluster);
      await cluster.remove("machine", "m2");
      const isAccepted = await Promise.resolve()
        .then(() => plan(cluster, snapshots, { volume: "data", machine: "m1" }))
        .then(Boolean, () => false);
      if (standby === "none") expect(isAccepted).toBe(method !== "dump" && method !== "none");
      expect(advise()?.commands).toEqual(
        isAccepted ? ["flotilla backup restore data --machine m1"] : undefined,
      );
    },
  );

  it("is advised for a machine that has restic, with the volumes that come back", async () => {
    const cluster = await startBackupState();
    await cluster.unit("a", "Volume=one:/a\nVolume=cache:/b", "VolumePolicy=cache backup=none");
    await backUp(cluster);
    await cluster.remove("machine", "m2");
    await cluster.put("machine", "m1", {
      ...cluster.value("machine", "m1"),
      capabilities: [],
    });
    const lost = { units: ["a.service"], volumes: ["one", "cache"] };
    expect(adviseRestore(cluster, lost, "m3")).toEqual({
      commands: ["flotilla backup restore one --machine m3"],
      machine: "m3",
      volumes: ["one"],
    });
    expect(adviseRestore(cluster, lost, "m1")).toBeUndefined();
  });
});
