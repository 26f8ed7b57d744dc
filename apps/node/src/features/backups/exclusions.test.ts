import { expect, it } from "vitest";
import { NOW, SETTINGS, startBackupState } from "../../../test/support/backup-state.js";
import { planRestore } from "./controller/plan-restore.js";
import { recordItems } from "./controller/record-items.js";
import { changedExclusions } from "./exclusions.js";
import { listItems } from "./items.js";
import { excludesTag } from "./layers.js";

async function excluding(...exclude: string[]) {
  const cluster = await startBackupState();
  await cluster.unit("player", "Volume=/mnt/media/films:/films\nVolume=/mnt/media2:/more");
  await cluster.unit("site", "Volume=/srv/site:/site\nVolume=data:/data");
  await cluster.unit("thumbs", "Volume=/srv/site/cache:/cache");
  await cluster.put("backupSettings", "cluster", { ...SETTINGS, exclude });
  return cluster;
}

const plan = (cluster) =>
  Object.fromEntries(
    listItems(cluster).map(({ name, method, excluded = [], writers }) => [
      name,
      method === "none" ? method : [...writers, ...excluded].join(" "),
    ]),
  );

it("leaves out the data at, inside and around a name, and pauses none of its writers", async () => {
  expect(plan(await excluding("/mnt/media", "/srv/site/cache", "data/tmp"))).toEqual({
    "/mnt/media/films": "none",
    "/mnt/media2": "player.service",
    "/srv/site": "site.service cache",
    data: "site.service tmp",
  });
});

it.each([
  [["data/tmp"], []],
  [[], ["not-restored"]],
])(
  "lets a restore spare the files that were excluded, if the settings exclude %j",
  async (names, codes) => {
    const cluster = await excluding(...names);
    const { key } = listItems(cluster).find(({ name }) => name === "data");
    const saved = { id: "1", item: key, time: NOW, format: "2", volume: "data", method: "stop" };
    const snapshots = [{ ...saved, excludes: excludesTag(["tmp"]) }];
    const { steps, notices } = planRestore(cluster, listItems(cluster), snapshots, {
      volume: "data",
    });
    expect(steps).toMatchObject([{ name: "data", spared: ["tmp"] }]);
    expect(notices.consequences.map(({ code }) => code)).toEqual(codes);
  },
);

it("saves a volume that is included again after its units are gone", async () => {
  const cluster = await excluding("data");
  await recordItems(cluster, NOW);
  expect(plan(cluster).data).toBe("none");
  await cluster.remove("unit", "site.service");
  await cluster.put("backupSettings", "cluster", SETTINGS);
  expect(plan(cluster).data).toBe("");
});

it("adds to the earlier exclusions, in one spelling", () => {
  const request = { exclude: ["/mnt//b/", "data/./tmp", "/a"], include: ["/c/"] };
  expect(changedExclusions(["/a", "/c"], request)).toEqual(["/a", "/mnt/b", "data/tmp"]);
  expect(() => changedExclusions(["/a"], { include: ["/b"] })).toThrow("do not exclude it");
});

it.each(["", "/", "./media", "data/../..", "/a\nb"])("refuses to exclude %j", (name) => {
  expect(() => changedExclusions([], { exclude: [name] })).toThrow("names no data");
});
