import { withPins } from "@flotilla/client/internal";
import { pino } from "pino";
import { expect, it } from "vitest";
import { digestOf, startImageState } from "../../../../test/support/image-state.js";
import { Catalog } from "../catalog.js";
import { copyFindings } from "../findings.js";
import { LocalImages } from "../local-images.js";
import { Collector } from "./collector.js";
import { diskLevel } from "./disk-level.js";
import { UnusedImages } from "./unused-images.js";

const log = pino({ level: "silent" });
const [MINUTE, DAY] = [60_000, 86_400_000];
const [TAGGED, RUNNING, PREVIOUS, HISTORIC, GARBAGE, NEW] = [..."123456"].map(digestOf);
const fileOf = (digest: string) =>
  withPins("[Container]\nImage=localhost/web", { "image:localhost/web:latest": digest });

/** Every image is on all the machines, and `web.service` runs on m1. */
async function setUp(...machines: string[]) {
  const state = await startImageState(...machines);
  const { put, view } = state;
  async function add(digest: string): Promise<void> {
    await put("image", digest, { platforms: [], size: 1 });
    for (const machine of machines) await put("imageCopy", `${digest}/${machine}`, {});
  }
  for (const digest of [TAGGED, RUNNING, PREVIOUS, HISTORIC, GARBAGE]) await add(digest);
  await put("imageTag", "localhost/base:1", { digest: TAGGED });
  await put("unit", "web.service", { content: fileOf(RUNNING), hash: "new" });
  await put("desired", "web.service", { state: "launched" });
  await put("schedule", "web.service", { machine: "m1", reason: "" });
  await put("rollout", "web.service", {
    hash: "new",
    units: ["web.service"],
    before: {},
    phase: "done",
    reason: "",
    contents: { new: fileOf(RUNNING), old: fileOf(PREVIOUS) },
    strategy: { atOnce: 1, healthyMs: 0, deadlineMs: 1, canaries: 0, revert: false },
    history: [{ revision: 1, hash: "older", content: fileOf(HISTORIC), phase: "done" }],
  });
  const clock = { ms: 0 };
  const now = () => clock.ms;
  const unused = new UnusedImages({ ...state, signatures: { sweep: async () => {} }, log, now });
  return {
    ...state,
    add,
    async imagesAfter(ms: number): Promise<string[]> {
      clock.ms += ms;
      await unused.run(1);
      return [...view.records.image.keys()].sort();
    },
    press: (id: string) => put("machine", id, { ...view.machines.get(id)?.value, disk: "low" }),
    /** Returns a function that lets time pass and runs a machine's collector. */
    collectorOn(machineId: string, level: string) {
      const catalog = new Catalog(view, machineId);
      const jobs: object[] = [];
      const service = { run: async (_, body) => jobs.push(body) };
      const local = new LocalImages({ ...state, machineId, catalog, service, directory: "/" });
      local.withdrawLost = async () => {};
      const disk = { measure: async () => ({ level, freeBytes: 0 }) };
      const collector = new Collector({ view, machineId, catalog, local, disk, log, now });
      return async (ms: number) => {
        clock.ms += ms;
        await collector.collect();
        return { copies: catalog.ownCopies().sort(), jobs: jobs.splice(0) };
      };
    },
  };
}

it("classifies small disks by share and large ones by size, without flapping", () => {
  const levelOf = (totalMib: number, freeMib: number, before = "ok") =>
    diskLevel({ totalBytes: totalMib * 2 ** 20, freeBytes: freeMib * 2 ** 20 }, before);
  expect([260, 240, 90].map((free) => levelOf(1_000, free))).toEqual(["ok", "low", "full"]);
  expect([6_000, 5_000, 2_000].map((free) => levelOf(1e6, free))).toEqual(["ok", "low", "full"]);
  expect([levelOf(1_000, 260, "low"), levelOf(1_000, 110, "full")]).toEqual(["low", "full"]);
  expect(levelOf(0, 0)).toBe("ok");
});

it("removes an unused image after a day, counted from its last use", async () => {
  const { imagesAfter, writer } = await setUp("m1", "m2");
  await imagesAfter(0);
  expect(await imagesAfter(DAY - MINUTE)).toContain(GARBAGE);
  await writer.use(GARBAGE);
  expect(await imagesAfter(2 * MINUTE)).toContain(GARBAGE);
  expect(await imagesAfter(DAY)).toEqual([TAGGED, RUNNING, PREVIOUS, HISTORIC]);
});

it("keeps only tags, running versions, rollback targets and new images under pressure", async () => {
  const { imagesAfter, add, press } = await setUp("m1", "m2");
  await imagesAfter(0);
  await add(NEW);
  expect(await imagesAfter(MINUTE)).toHaveLength(6);
  await press("m2");
  expect(await imagesAfter(MINUTE)).toEqual([TAGGED, RUNNING, PREVIOUS, NEW]);
  expect(await imagesAfter(DAY)).toEqual([TAGGED, RUNNING, PREVIOUS]);
});

it("keeps the images of a project's revisions while the project has a unit", async () => {
  const { imagesAfter, put } = await setUp("m1");
  await put("retained", "shop", { units: ["web.service"], references: [`image:${GARBAGE}`] });
  await imagesAfter(0);
  expect(await imagesAfter(DAY)).toContain(GARBAGE);
  await put("retained", "shop", { units: ["gone.service"], references: [`image:${GARBAGE}`] });
  expect(await imagesAfter(DAY)).not.toContain(GARBAGE);
});

it("removes nothing while a unit's record cannot be read", async () => {
  const { imagesAfter, press, put } = await setUp("m1");
  await put("unit", "newer.service", { format: 99 });
  await press("m1");
  await imagesAfter(0);
  expect(await imagesAfter(2 * DAY)).toHaveLength(5);
});

it("drops surplus copies by age or pressure, but none that the machine's units need", async () => {
  const { collectorOn } = await setUp("m1", "m2", "m3", "m4");
  const [pressed, roomy] = [collectorOn("m1", "low"), collectorOn("m2", "ok")];
  await Promise.all([pressed(0), roomy(0)]);
  expect((await pressed(MINUTE)).copies).toEqual([RUNNING, PREVIOUS]);
  expect((await roomy(0)).copies).toHaveLength(5);
  expect((await roomy(DAY)).copies).toEqual([]);
});

it("leaves two copies if all machines drop theirs at once", async () => {
  const { collectorOn, catalog, view } = await setUp("m1", "m2", "m3");
  const collectors = ["m1", "m2", "m3"].map((id) => collectorOn(id, "low"));
  for (const ms of [0, MINUTE]) await Promise.all(collectors.map((collect) => collect(ms)));
  await view.refresh();
  expect(catalog.holders(TAGGED)).toHaveLength(2);
});

it("prunes more of the build cache as the disk fills, and not again without a change", async () => {
  const { collectorOn } = await setUp("m1");
  const [ok, low, full] = ["ok", "low", "full"].map((level) => collectorOn("m1", level));
  expect((await ok(MINUTE)).jobs).toEqual([]);
  expect((await ok(DAY)).jobs).toMatchObject([{ buildCache: false, unusedLayers: false }]);
  expect((await low(0)).jobs).toMatchObject([{ buildCache: false, unusedLayers: true }]);
  expect((await low(MINUTE)).jobs).toEqual([]);
  expect((await full(0)).jobs.at(-1)).toMatchObject({ buildCache: true });
});

it("reports a needed image that has one copy or none", async () => {
  const { view, catalog, put, store, keys } = await setUp("m1", "m2");
  expect(copyFindings(view, catalog)).toEqual([]);
  await put("imageCopy", `${RUNNING}/m2`, { error: "no space left on the disk" });
  expect(copyFindings(view, catalog)).toMatchObject([
    { code: "image-one-copy", causedBy: [{ codes: ["disk-full"], where: "m2" }] },
  ]);
  await view.reaches((await store.delete(keys.machine("m1"))).revision);
  const [finding] = copyFindings(view, catalog);
  expect(finding).toMatchObject({
    code: "image-no-copy",
    hint: expect.stringMatching(/^start m1/),
  });
  expect(finding.what).toContain("web.service");
});
