import { expect, it } from "vitest";
import { shop, startCheckpointWorld } from "../../../../test/support/checkpoint-world.js";
import { checkpointsOf } from "../../data/index.js";

const range = (first: number, last: number) =>
  Array.from({ length: last - first + 1 }, (_, index) => first + index);

async function start() {
  const world = await startCheckpointWorld();
  await world.up(shop(1));
  world.write("good");
  let version = 1;
  return {
    ...world,
    kept: () => checkpointsOf(world.view, "shop").map(({ revision }) => revision),
    async failUpdate(accept = []) {
      const services = shop(++version, { act: "fail" });
      const update = await world.up(services, { checkpoint: true, accept });
      expect(update.phase).toBe("failed");
      world.write("damaged");
      return update;
    },
    async restore(revision: number) {
      const { phase } = await world.deploy({ action: "rollback", data: true, revision });
      expect([phase, ...world.data()]).toEqual(["done", "good", "good", "good"]);
    },
  };
}

it("asks before another checkpoint deletes the oldest, after ten failed updates that were undone", async () => {
  const world = await start();
  for (let round = 0; round < 10; round++) {
    await world.restore((await world.failUpdate()).checkpointOf);
  }
  expect(world.kept()).toEqual(range(1, 20));

  await expect(world.failUpdate()).rejects.toMatchObject({
    consequences: [{ name: "checkpoint-limit:1", class: "loses-data" }],
  });
  expect(world.kept()).toEqual(range(1, 20));

  const { checkpointOf } = await world.failUpdate(["checkpoint-limit:1"]);
  expect(world.kept()).toEqual(range(2, 21));
  await world.restore(checkpointOf);
  expect(world.leftovers()).toEqual([]);
});

it("keeps the last good data at the limit, and deletes nothing if the new checkpoint fails", async () => {
  const world = await start();
  for (let attempt = 0; attempt < 22; attempt++) await world.failUpdate(["checkpoint-limit"]);
  expect(world.kept()).toEqual([1, ...range(3, 22)]);

  const { around } = world.hooks;
  world.hooks.around = (name, work) =>
    name === "copy m1" ? Promise.reject(new Error("the disk is full")) : work();
  expect((await world.failUpdate(["checkpoint-limit"])).data).toBe("failed");
  expect(world.kept()).toEqual([1, ...range(3, 22)]);

  world.hooks.around = around;
  await world.restore(1);
});
