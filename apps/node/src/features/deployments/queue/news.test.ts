import { expect, it } from "vitest";
import { service, startWorld } from "../../../../test/support/deployment-world.js";
import { announce, announcementsAfter } from "../../../state/announcements.js";

const web = (version: number, more = {}) => service("web", { version, ...more });

it("records a failed release and its rollback once each, also under a new leader", async () => {
  const world = await startWorld();
  await world.up([web(1)]);
  await world.up([web(2)]);
  expect(announcementsAfter(world.view, 0)).toEqual([]);

  const { id } = await world.submit({ action: "up", services: [web(3, { act: "fail" })] });
  await world.tick();
  await world.changeLeader();
  await world.finish(id);
  await world.changeLeader();
  await world.deploy({ action: "rollback", revision: 1 });
  expect(announcementsAfter(world.view, 0)).toMatchObject([
    {
      code: "release-failed",
      severity: "error",
      what: expect.stringMatching(/by admin has failed.*web/),
    },
    {
      code: "release-undone",
      where: "project shop",
      what: "admin has rolled it back to revision 1",
    },
  ]);
});

it("announces no rollback that has changed nothing", async () => {
  const world = await startWorld();
  await world.up([web(1)]);
  await world.up([web(2, { act: "fail" })]);
  expect((await world.deploy({ action: "rollback" })).phase).toBe("done");
  expect(announcementsAfter(world.view, 0).map(({ code }) => code)).toEqual(["release-failed"]);
});

it("keeps the newest hundred events", async () => {
  const world = await startWorld();
  for (let count = 1; count <= 103; count++) {
    const news = { code: "data-restored", severity: "warning", where: "data", what: `${count}` };
    const { revision } = await world.store.txn({ compare: [], success: announce(world, news) });
    await world.view.reaches(revision);
  }
  const kept = announcementsAfter(world.view, 0).map(({ what }) => what);
  expect([kept.length, kept[0], kept.at(-1)]).toEqual([100, "4", "103"]);
});
