import { expect, it } from "vitest";
import { shop, startCheckpointWorld } from "../../../../test/support/checkpoint-world.js";
import { announcementsAfter } from "../../../state/announcements.js";

const PARTIAL = { action: "rollback", data: true, leaveOut: ["shop_uploads"] };

async function start() {
  const world = await startCheckpointWorld();
  await world.up(shop(1));
  world.write("old");
  await world.up(shop(2), { checkpoint: true });
  world.write("new");
  return world;
}

it("names the data that a rollback has not restored in its alert", async () => {
  const world = await start();
  await world.deploy(PARTIAL);
  expect(announcementsAfter(world.view, 0).map(({ what }) => what)).toEqual([
    "admin has rolled it back to revision 1, with its data (except shop_uploads)",
  ]);
});

it.for([
  ["a command", (world, id) => world.deployer.cancel("shop", id)],
  ["another rollback", (world) => world.deploy({ action: "rollback", revision: 2 })],
])("records the restore of a rollback that %s cancels afterwards", async ([, cancel]) => {
  const world = await start();
  const { id } = await world.submit(PARTIAL);
  const isRestored = () => world.deployments.get("shop", id).record.tasks[0].state === "done";
  while (!isRestored()) await world.tick();
  await cancel(world, id);
  await world.finish(id);

  expect(world.data()).toEqual(["old", "new", "old"]);
  expect((await world.revisions.list("shop"))[2]).toMatchObject({
    outcome: "cancelled",
    withData: true,
    notRestored: ["shop_uploads"],
  });
  const news = announcementsAfter(world.view, 0).map(({ what }) => what);
  expect(news.filter((what) => what.includes("revision 1, with its data"))).toHaveLength(1);
});
