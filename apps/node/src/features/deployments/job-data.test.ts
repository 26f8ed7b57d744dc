import { expect, it } from "vitest";
import { service, startWorld } from "../../../test/support/deployment-world.js";
import { inputsOps, jobsOnDataOf } from "../../state/runs/job-inputs.js";
import { switchedHome } from "../volumes/controller/next-step.js";

const JOB = "shop-migrate@1.service";
const [FIRST, SECOND] = ["a", "b"].map((letter) => letter.repeat(16));
const HOME = { machine: "m1", machineName: "m1", id: FIRST };

const project = (volume = "shop_db", job = {}) => [
  service("db", { lines: `Volume=${volume}:/db` }),
  service("migrate", { job: true, needs: { db: "healthy" }, ...job }),
];

async function migrated(job = {}) {
  const world = await startWorld();
  await world.put("volume", "shop_db", HOME);
  await world.up(project("shop_db", job));
  const runs = async (services = project()) => {
    await world.up(services);
    return world.events.filter((one) => one.startsWith("start migrate")).length;
  };
  return { ...world, runs };
}

it.each([
  ["a move", { fetch: true, previous: { machine: "m1", id: FIRST } }, 0],
  ["a replacement", { fetch: false }, 1],
])("runs a job again only if %s gives its database other data", async (_, volume, count) => {
  const world = await migrated();
  const move = { to: "m1", volumes: [{ name: "shop_db", id: SECOND, ...volume }] };
  await world.put("volume", "shop_db", switchedHome(HOME, move, { ...HOME, id: SECOND }, 0));
  expect([await world.runs(), await world.runs()]).toEqual([count, 0]);
});

it.each([true, false])("runs a job for its database's new volume (recorded: %s)", async (is) => {
  const world = await migrated();
  const { inputs: _, ...older } = world.view.finished.get(JOB).value;
  if (!is) await world.put("finished", JOB, older);
  expect((await world.plan({ action: "up", services: project() })).settled).toBe(true);
  expect(await world.runs(project("shop_other"))).toBe(1);
});

it("runs a job again after the data of its database was restored", async () => {
  const world = await migrated();
  expect(jobsOnDataOf(["shop-web@1.service"], world)).toEqual([]);
  const [{ unit }] = jobsOnDataOf(["shop-db@1.service"], world);
  await world.store.txn({ compare: [], success: inputsOps(world, unit, { isRestored: true }) });
  expect([await world.runs(), await world.runs()]).toEqual([1, 0]);
});

it("runs a job once if both its file and its data have changed", async () => {
  const world = await migrated();
  expect(await world.runs(project("shop_other", { version: 2 }))).toBe(1);
});

it("keeps the digest of the files that a job ran on, until it runs again", async () => {
  const world = await migrated({ files: "one" });
  const recorded = () => world.reader.unit("shop", JOB).run.inputs.files;
  await world.runs(project("shop_db", { files: "two" }));
  expect(recorded()).toBe("one");
  await world.runs(project("shop_db", { files: "two", rerun: true }));
  expect(recorded()).toBe("two");
});

it("records no digest for a job that an earlier deployment has started", async () => {
  const world = await migrated();
  await world.runs(project("shop_db", { files: "two" }));
  expect(world.reader.unit("shop", JOB).run.inputs.files).toBeUndefined();
});
