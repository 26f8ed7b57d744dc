import { describe, expect, it } from "vitest";
import { NOW, SETTINGS, startBackupState } from "../../../../test/support/backup-state.js";
import { backupFindings } from "../findings.js";
import { deletedVolumes, listItems, pathKey, volumeKey } from "../items.js";
import { editRecords } from "../recovery/rehome.js";
import { backupStatus } from "../status.js";
import { recordItems } from "./record-items.js";

const HOUR = 3_600_000;
const SERVICE = "[X-Compose]\nProject=shop\nService=web";
const UNIT = "shop-web@1.service";

const plan = (cluster) =>
  listItems(cluster).map(({ name, machine, method }) => `${name} ${machine} ${method}`);

/** The project `shop` has one service on m2, with two volumes and two paths. */
async function startShop() {
  const cluster = await startBackupState();
  const grants = { hosts: [], ports: [], volumes: [], secrets: [], configs: [], networks: [] };
  const project = { createdAt: 0, grants: { ...grants, images: [] }, limits: {} };
  await cluster.put("project", "shop", project);
  await cluster.put("owner", "unit/shop-web", { project: "shop" });
  const mounts = ["data", "cache", "/srv/photos", "/etc/hosts"];
  await cluster.unit(
    "shop-web@1",
    mounts.map((one, index) => `Volume=${one}:/${index}`).join("\n"),
    `Sticky=yes\nVolumePolicy=cache backup=none\n${SERVICE}`,
  );
  await cluster.put("sticky", UNIT, { machine: "m2", machineName: "m2" });
  return cluster;
}

async function takeDown(cluster, unit = UNIT) {
  await recordItems(cluster, NOW);
  for (const kind of ["desired", "schedule", "unit"]) {
    await cluster.remove(kind, unit);
    await recordItems(cluster, NOW);
  }
}

describe("a project that is down", () => {
  const VOLUMES = ["cache m2 none", "data m2 stop"];

  it("keeps its paths and its exclusions, until it is removed", async () => {
    const cluster = await startShop();
    await takeDown(cluster);
    expect(plan(cluster)).toEqual([...VOLUMES, "/srv/photos m2 stop"]);
    expect(listItems(cluster).at(-1).project).toBe("shop");
    await cluster.remove("project", "shop");
    await recordItems(cluster, NOW);
    expect(plan(cluster)).toEqual(VOLUMES);
    expect(cluster.view.records.backupItem.size).toBe(2);
  });

  it("follows its service's new settings when that returns", async () => {
    const cluster = await startShop();
    await takeDown(cluster);
    await cluster.unit("shop-web@1", "Volume=cache:/a", SERVICE);
    await takeDown(cluster);
    expect(plan(cluster)).toEqual(["cache m2 stop", "data m2 stop"]);
  });

  it("does not keep the path of a one-off container", async () => {
    const cluster = await startShop();
    await takeDown(cluster);
    await cluster.put("owner", "unit/shop-web-run", { project: "shop" });
    await cluster.unit("shop-web-run", "Volume=/srv/photos:/a\nVolume=/srv/export:/b");
    await takeDown(cluster, "shop-web-run.service");
    expect(plan(cluster)).toEqual([...VOLUMES, "/srv/photos m2 stop"]);
  });

  it.each([
    ["new", true],
    ["m2", false],
  ])("starts on machine %s of a restored cluster, with its path", async (home, isRestored) => {
    const cluster = await startShop();
    await takeDown(cluster);
    const items = listItems(cluster);
    const paths = items.filter(({ type }) => type === "path" && isRestored);
    await editRecords(cluster.store, {
      machine: { id: "new", name: "new", directoryId: "d" },
      manifest: { keyPrefix: "/flotilla/", items },
      copies: new Map(paths.map(({ key }) => [key, { id: "", isPooled: false }])),
      images: [],
    });
    await cluster.view.refresh();
    expect(cluster.value("sticky", UNIT).machine).toBe(home);
    expect(plan(cluster).slice(2)).toEqual([`/srv/photos ${home} stop`]);
  });
});

describe("the backups of data that is no longer backed up", () => {
  const PHOTOS = pathKey("m2", "/srv/photos");
  const ANONYMOUS = "anon-shop-web-1-0123456789ab";
  const COPY = `${ANONYMOUS}@0123456789abcdef/m2`;

  it("stay if the cluster has no record of the path, as after an update from 0.3.0", async () => {
    const cluster = await startShop();
    for (const kind of ["desired", "schedule", "unit"]) await cluster.remove(kind, UNIT);
    expect(listItems(cluster).map(({ key }) => key)).not.toContain(PHOTOS);
    expect(deletedVolumes(cluster)(PHOTOS)).toBe(false);
  });

  it("stay until an anonymous volume is deleted", async () => {
    const cluster = await startShop();
    const copy = { unit: UNIT, destination: "/a" };
    await cluster.put("volumeCopy", COPY, copy);
    await takeDown(cluster);
    expect(listItems(cluster).map(({ name }) => name)).not.toContain(ANONYMOUS);
    expect(deletedVolumes(cluster)(volumeKey(ANONYMOUS))).toBe(false);
    await cluster.put("volumeCopy", COPY, { ...copy, discard: true });
    expect(deletedVolumes(cluster)(volumeKey(ANONYMOUS))).toBe(true);
  });

  it("are neither due at once nor overdue while a path is missing", async () => {
    const cluster = await startShop();
    await takeDown(cluster);
    await cluster.put("backupSettings", "cluster", { ...SETTINGS, repository: "sftp:nas.test:/r" });
    const later = NOW + 240 * HOUR;
    const result = { attemptedAt: later, failures: 0 };
    await cluster.put("backupResult", "cluster", { ...result, last: { at: later } });
    await cluster.put("backupResult", PHOTOS, { ...result, missing: true, last: { at: NOW } });
    expect(backupFindings(cluster, later)).toEqual([]);
    expect(backupStatus(cluster).items.at(-1)).toMatchObject({
      reason: expect.stringContaining("missing"),
      lastBackupAt: NOW,
      nextBackupAt: later + 12 * HOUR,
    });
  });
});

it("schedules the first backup of new data, whatever earlier data had its name", async () => {
  const cluster = await startShop();
  const since = NOW - 100 * HOUR;
  const settings = { ...SETTINGS, repository: "sftp:nas.test:/r", since };
  await cluster.put("backupSettings", "cluster", settings);
  const success = (at) => ({ attemptedAt: at, failures: 0, last: { at } });
  await cluster.put("backupResult", "cluster", success(NOW));
  await cluster.put("backupResult", "volume:data", { ...success(since), failures: 1 });
  await recordItems(cluster, NOW);
  const wanted = backupStatus(cluster).items.filter(({ method }) => method !== "none");
  const midnight = NOW + 12 * HOUR;
  expect(wanted.map(({ nextBackupAt }) => nextBackupAt)).toEqual([midnight, midnight, midnight]);
  expect(backupFindings(cluster, NOW)).toEqual([]);
});

it("writes nothing while the items stay the same", async () => {
  const cluster = await startShop();
  await recordItems(cluster, NOW);
  const { revision } = cluster.view;
  await recordItems(cluster, NOW + HOUR);
  expect(cluster.view.revision).toBe(revision);
});

it("reports the method of the last backup while its machine is down", async () => {
  const cluster = await startShop();
  const last = { at: NOW, method: "freeze" };
  await cluster.put("backupResult", volumeKey("data"), { attemptedAt: NOW, failures: 0, last });
  const method = () => backupStatus(cluster).items.find(({ name }) => name === "data").method;
  expect(method()).toBe("stop");
  await cluster.remove("machine", "m2");
  expect(method()).toBe("freeze");
});
