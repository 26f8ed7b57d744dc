import { describe, expect, it } from "vitest";
import { shop, startCheckpointWorld } from "../../../../test/support/checkpoint-world.js";
import { service } from "../../../../test/support/deployment-world.js";

type World = Awaited<ReturnType<typeof startCheckpointWorld>>;

/** Each fault happens once, at the nth moment at which it can. */
const FAULTS = {
  "the leader changes between two passes": undefined,
  "the leader changes before a request": (world, _, work) => world.changeLeader().then(work),
  "a request is lost": () => Promise.reject(new Error("lost")),
  "an answer is lost": (_world, _, work) => work().then(() => Promise.reject(new Error("lost"))),
  "a machine crashes before a request": (world, machine, work) => world.boot(machine) ?? work(),
  "the leader's machine crashes after a request": async (world, machine, work) => {
    const answer = await work();
    world.boot(machine);
    await world.changeLeader();
    return answer;
  },
};

/** Runs a deployment with the fault at one moment. Resolves to undefined if it has no such moment. */
async function disturbed(world: World, request, fault, moment: number, check = () => {}) {
  let seen = 0;
  world.hooks.around = (name, work) =>
    fault && seen++ === moment ? fault(world, name.split(" ")[1], work) : work();
  const { id } = await world.submit(request);
  const info = await world.finish(id, async () => {
    check();
    if (!fault && (request.data || world.info(id).data === "applying") && seen++ === moment)
      await world.changeLeader();
  });
  world.hooks.around = (_, work) => work();
  expect([[...world.paused], world.leftovers()], `moment ${moment}`).toEqual([[], []]);
  expect([world.isBlocked("db", "m2"), world.isBlocked("web", "m1")]).toEqual([false, false]);
  return { ...info, wasDisturbed: seen > moment };
}

describe.each(Object.entries(FAULTS))("if %s", { timeout: 120_000 }, (name, fault) => {
  /** A new leader repeats the step, whereas a lost machine fails it. */
  const outcome = name.includes("leader") ? "done" : "failed";

  it("a deployment has its whole checkpoint, or changes nothing", async () => {
    const world = await startCheckpointWorld();
    await world.up(shop(1));
    const seen = new Set();
    for (let moment = 0, version = 1; ; moment++) {
      world.write(`before ${moment}`);
      const [files, revisions] = [world.files(), await world.revisions.stored("shop")];
      const services = [...shop(version + 1), service(`new${moment}`, { replicas: 0 })];
      const { wasDisturbed, phase, failure, checkpointOf } = await disturbed(
        world,
        { action: "up", services, checkpoint: true, until: "created" },
        fault,
        moment,
      );
      if (!wasDisturbed) break;
      seen.add(phase);
      if (phase === "failed") {
        expect([failure.code, world.files(), await world.revisions.stored("shop")]).toEqual([
          "checkpoint-failed",
          files,
          revisions,
        ]);
        continue;
      }
      expect(world.files()["shop-web@1.service"]).toContain(`V=${++version} `);
      const [id] = [...world.view.records.checkpoint].find(
        ([, { value }]) => value.revision === checkpointOf,
      );
      const kept = [...world.disks.m1, ...world.disks.m2].filter(([key]) => key.startsWith(id));
      expect(kept.map(([, content]) => content)).toEqual(Array(3).fill(`before ${moment}`));
    }
    expect(seen).toContain(outcome);
  });

  it("a rollback ends wholly before or wholly after", async () => {
    const world = await startCheckpointWorld();
    await world.up(shop(1));
    world.write("data of 1");
    await world.up(shop(2), { checkpoint: true });
    world.write("data of 2");
    /** No container may start on the data of another version. */
    function check() {
      const [db, web] = world.versions();
      const [ofDb, ...ofWeb] = world.data();
      if (db !== "loaded" && !world.isBlocked("db", "m2")) expect(ofDb).toBe(`data of ${db}`);
      if (web !== "loaded" && !world.isBlocked("web", "m1"))
        expect(ofWeb).toEqual(Array(2).fill(`data of ${web}`));
      expect(web).toBe(db);
    }
    const seen = new Set();
    // Each rollback that succeeds undoes the one before.
    for (let moment = 0, version = 2; ; moment++) {
      const { wasDisturbed, phase } = await disturbed(
        world,
        { action: "rollback", data: true },
        fault,
        moment,
        check,
      );
      if (phase === "done") version = 3 - version;
      expect([world.versions(), world.data()], `moment ${moment}`).toEqual([
        [version, version],
        Array(3).fill(`data of ${version}`),
      ]);
      if (!wasDisturbed) break;
      seen.add(phase);
    }
    expect([...seen].sort()).toEqual([...new Set(["done", outcome])]);
  });
});
