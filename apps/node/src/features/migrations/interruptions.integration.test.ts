import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { contentOfFile, MigrationWorld } from "../../../test/support/migration-world.js";
import { MIGRATIONS } from "./list.js";

/** Every write of an undisturbed run: the backup, the batches of each migration, and each one's end. */
const WRITES = ["backup", ...Array(2 + 1 + 1 + MIGRATIONS.length).fill("txn")];
const STEPS = WRITES.map((type, index) => ({ type, step: index + 1 }));

async function startOld() {
  const world = await MigrationWorld.start();
  await world.addOldRecords();
  return { world, original: await world.content() };
}

let undisturbed: Promise<{ writes: string[]; content: object }> | undefined;

function undisturbedRun() {
  undisturbed ??= startOld().then(async ({ world }) => {
    const writes: string[] = [];
    const around = (write, type) => writes.push(type) && write();
    await (await world.lead({ around })).pass();
    return { writes, content: await world.content() };
  });
  return undisturbed;
}

/** Lets a new leader finish, and checks its result and that a backup has the original data. */
async function expectCompletion(world: MigrationWorld, original: object) {
  await (await world.lead()).pass();
  expect(await world.content()).toEqual((await undisturbedRun()).content);
  const newest = world.files().findLast((name) => name.startsWith("before-"));
  expect(await contentOfFile(join(world.backups, newest))).toEqual(original);
}

describe("an interrupted migration", { timeout: 60_000 }, () => {
  it("has no other writes than those that are interrupted below", async () => {
    const { writes, content } = await undisturbedRun();
    expect(writes).toEqual(WRITES);
    expect(JSON.parse(content["/flotilla/data-versions/current"])).toEqual({
      version: MIGRATIONS.length,
      needsFormat: 1,
    });
  });

  it.for(STEPS)(
    "completes after a power loss that follows write $step ($type)",
    async ({ step }) => {
      const { world, original } = await startOld();
      const powerLoss = Promise.withResolvers<void>();
      let count = 0;
      // The leader never learns that the write has succeeded, and runs no further line.
      async function around(write) {
        const result = await write();
        if (++count < step) return result;
        powerLoss.resolve();
        return new Promise(() => undefined);
      }
      void (await world.lead({ around })).pass();
      await powerLoss.promise;
      await world.restart();
      await expectCompletion(world, original);
    },
  );

  it.for(STEPS)(
    "writes nothing if its leader is deposed at write $step ($type)",
    async ({ step }) => {
      const { world, original } = await startOld();
      let count = 0;
      let atElection: object | undefined;
      async function around(write) {
        if (++count === step) {
          await world.elect();
          atElection = await world.content();
        }
        return write();
      }
      await (await world.lead({ around })).pass();
      expect([await world.content(), count]).toEqual([atElection, step]);
      await expectCompletion(world, original);
    },
  );

  it.for(STEPS)("is continued by its leader if write $step ($type) fails", async ({ step }) => {
    const { world } = await startOld();
    let count = 0;
    const around = (write) => (++count === step ? Promise.reject(new Error("timeout")) : write());
    const { pass } = await world.lead({ around });
    await pass();
    world.nowMs += 60_000;
    await pass();
    expect(await world.content()).toEqual((await undisturbedRun()).content);
    expect(world.files()).toHaveLength(1);
  });
});
