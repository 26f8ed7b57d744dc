import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { type Fault, RolloutWorld } from "../../../test/support/rollout-world.js";

const start = (...faults: Fault[]) => RolloutWorld.start(faults);

it("rolls back instances that were added after the deploy", async () => {
  const world = await start("none", "none");
  expect(await world.deployed("v2")).toBe("done");
  world.scale(4);
  expect(await world.rolledBack()).toBe("reverted");
  expect(world.versions()).toEqual(["v1", "v1", "v1", "v1"]);
});

it("rolls back an instance that is added just before the rollback ends", async () => {
  const world = await start("none");
  await world.deployed("v2");
  world.beforeWrite = (value) => value.includes('"phase":"reverted"') && world.scale(2);
  await world.rolledBack();
  expect(world.versions()).toEqual(["v1", "v1"]);
});

it("rolls back past a deploy that changed nothing", async () => {
  const world = await start("none", "none");
  for (const version of ["v2", "v2", "crash", "v2"]) await world.deployed(version);
  await world.rolledBack();
  expect(world.versions()).toEqual(["v1", "v1"]);
});

it("refuses a rollback without an earlier version", async () => {
  const world = await start("none");
  await world.deployed("v1");
  await expect(world.rolledBack()).rejects.toThrow("no earlier version");
});

it("rolls back a record of the first release", async () => {
  const world = await start("none");
  await world.deployed("v2");
  const { hash, units, before, contents, strategy, phase, reason } = world.record();
  world.putRollout({ hash, units, before, contents, strategy, phase, reason });
  world.scale(2);
  await world.deployed("v2");
  await world.rolledBack();
  expect(world.versions()).toEqual(["v1", "v1"]);
});

it.each([1, 2])(
  "keeps the only healthy instance until another serves (%i at once)",
  async (atOnce) => {
    const world = await start("none", "unready-on-v1");
    expect(await world.deployed("v2", { atOnce })).toBe("done");
    expect(await world.rolledBack()).toBe("reverted");
    expect(world.fewestServing).toBe(1);
  },
);

it("names an instance that was broken before the deploy, and succeeds", async () => {
  const world = await start("none", "crashes", "none");
  expect(await world.deployed("v2")).toBe("done");
  expect(world.record().reason).toBe("still out of service: web@2.service");
});

it("does not count a stopped or broken instance as a canary", async () => {
  const world = await start("stopped", "crashes", "none", "none");
  expect(await world.deployed("v2", { canaries: 1 })).toBe("paused");
  expect(world.versions()).toEqual(["v1", "v2", "v2", "v1"]);
});

it("fails a retry for the instance that failed the first attempt", async () => {
  const world = await start("none", "crashes-on-v2");
  expect(await world.deployed("v2", { revert: false })).toBe("failed");
  expect(await world.deployed("v2", { revert: false })).toBe("failed");
});

it("stops a rollback whose version no longer works", async () => {
  const world = await start("none", "none", "none");
  await world.deployed("v2");
  world.broken.add("v1");
  expect(await world.rolledBack()).toBe("failed");
  expect(world.fewestServing).toBe(2);
  for (let again = 0; again < 3; again++) expect(await world.rolledBack()).toBe("failed");
});

it("keeps ten earlier revisions, among them the last that worked", async () => {
  const world = await start("none");
  await world.deployed("v2");
  for (let i = 0; i < 12; i++) await world.deployed(`crash${i}`);
  expect(world.record().revision).toBe(14);
  expect(world.record().history.map(({ revision }) => revision)).toEqual([
    2, 5, 6, 7, 8, 9, 10, 11, 12, 13,
  ]);
});

it("records which unit failed, where and how", async () => {
  const world = await start("none", "crashes-on-v2");
  await world.deployed("v2");
  expect(world.record().failure).toEqual({ cause: "failed", unit: "web@2.service", machine: "m3" });
  await world.deployed("hang", { revert: false });
  expect(world.record().failure).toMatchObject({ cause: "timeout", unit: "web@1.service" });
  await world.rolledBack();
  expect(world.record().failure).toBeUndefined();
});

describe("a start-first rollout", () => {
  const surge = { surge: true };

  it.each([0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10])(
    "loses no capacity if the leader changes after %i s",
    async (ticks) => {
      const world = await start("none");
      for (const [begin, version] of [
        [() => world.deploy("v2", surge), "v2"],
        [world.rollback, "v1"],
      ]) {
        begin();
        for (let i = 0; i < ticks; i++) await world.tick();
        world.changeLeader();
        await world.finish();
        expect(world.versions()).toEqual([version]);
      }
      expect(world.fewestServing).toBe(1);
    },
  );

  it.each([true, false])(
    "tries a bad version on the extra instance only (revert: %s)",
    async (revert) => {
      const world = await start("none", "none");
      expect(await world.deployed("crash", { ...surge, revert })).toBe(
        revert ? "reverted" : "failed",
      );
      expect(world.record().failure).toMatchObject({ cause: "failed", unit: "web@3.service" });
      expect(world.versions()).toEqual(["v1", "v1"]);
      expect(world.fewestServing).toBe(2);
    },
  );

  it("stops nothing without room for the extra instance, but can still be rolled back", async () => {
    const world = await start("none");
    await world.deployed("v2", surge);
    world.breaks(2, "unplaceable");
    expect(await world.rolledBack()).toBe("reverted");
    expect(await world.deployed("v3", surge)).toBe("reverted");
    expect(world.record().failure).toEqual({ cause: "unplaced", unit: "web@2.service" });
    expect(world.versions()).toEqual(["v1"]);
  });

  it("keeps the extra instance if a user scales up to it", async () => {
    const world = await start("none");
    world.deploy("v2", surge);
    await world.tick();
    world.scale(2);
    await world.finish();
    expect(world.versions()).toEqual(["v2", "v2"]);
  });

  it("removes the extra instance after an earlier release has ended the rollout", async () => {
    const world = await start("none");
    world.deploy("v2", surge);
    await world.tick();
    expect(world.instances()).toHaveLength(2);
    world.markAsReleased("failed");
    await world.idle();
    expect(world.instances()).toHaveLength(1);
  });

  it("continues with the extra instance that an earlier release has started", async () => {
    const world = await start("none");
    world.deploy("v2", surge);
    await world.tick();
    world.markAsReleased("running");
    await world.tick();
    expect([world.versions(), world.record().surge]).toEqual([["v1", "v2"], undefined]);
    expect(await world.finish()).toBe("done");
    expect([world.versions(), world.fewestServing]).toEqual([["v2"], 1]);
  });

  it("does not run a job once more", async () => {
    const world = await start("none");
    world.deploy("job", surge);
    await world.tick();
    expect(world.versions()).toEqual(["job"]);
    expect(world.record().reason).toContain("instances stop first");
  });
});

const fault = fc.constantFrom<Fault>(
  ...["none", "none", "none", "stopped", "crashes", "unready", "unready-on-v1", "unplaceable"],
);
const index = fc.integer({ min: 1, max: 5 });
const disturbance = fc.record({
  type: fc.constantFrom("scale", "stop", "start", "loseMachine", "changeLeader"),
  index,
  afterTicks: fc.nat(8),
});
const command = fc.record({
  version: fc.constantFrom("v1", "v2", "v3", "crash", "hang", "rollback", "rollback"),
  atOnce: fc.integer({ min: 1, max: 3 }),
  revert: fc.boolean(),
  /** Requests a rollback in the middle of the deploy. */
  interrupt: fc.constantFrom(false, false, false, true),
  during: fc.array(disturbance, { maxLength: 2 }),
  after: fc.array(disturbance, { maxLength: 2 }),
});

it("keeps its invariants over any sequence of operations", async () => {
  const property = fc.property(
    fc.array(fault, { minLength: 1, maxLength: 5 }),
    fc.array(command, { minLength: 1, maxLength: 6 }),
    async (faults, commands) => {
      const world = await start(...faults);
      const disturb = async (events) => {
        for (const { type, index, afterTicks } of events) {
          for (let i = 0; i < afterTicks && world.isActive(); i++) await world.tick();
          if (events.during && !world.isActive()) return;
          world[type](index);
        }
      };
      /** Versions that reached all instances and were not rolled back, oldest first. */
      let settled = ["v1"];
      let deployed: string | undefined;
      /** No failed rollout has left a mix of versions. */
      let isUniform = true;
      for (const { version, atOnce, revert, interrupt, during, after } of commands) {
        const had = new Map(world.instances().map((unit) => [unit, world.versionOf(unit)]));
        if (version !== "rollback") {
          world.deploy(version, { atOnce, revert });
          deployed = version;
        }
        const previous = settled.findLast((one) => one !== deployed);
        if (version === "rollback") {
          if (deployed === undefined || previous === undefined) continue;
          if (world.record().phase === "reverted") continue;
          world.rollback();
        }
        await disturb(Object.assign([...during], { during: true }));
        const isCut = interrupt && previous !== undefined && world.record().phase === "running";
        if (isCut) world.rollback();
        // Every tick checks availability.
        const phase = await world.finish();
        const everywhere = (wanted) => {
          expect(new Set([...world.versions(), world.versionOf("web@.service")])).toEqual(
            new Set([wanted]),
          );
        };
        const launched = world.instances().filter((unit) => world.isLaunched(unit));
        const fit = (one) => launched.filter((unit) => world.works(unit, one));
        if (version === "rollback" || isCut) {
          const worksAsWell =
            fit(previous).length > 0 && fit(deployed).every((unit) => world.works(unit, previous));
          if (worksAsWell && during.length === 0 && isUniform) expect(phase).toBe("reverted");
          if (phase === "reverted") {
            everywhere(previous);
            settled = settled.filter((one) => one !== deployed);
          }
        } else if (phase === "done") {
          everywhere(version);
          if (launched.length === 0) expect(world.record().reason).toContain("untested");
          else expect(launched.some((unit) => world.isProven(unit))).toBe(true);
          settled = [...settled.filter((one) => one !== version), version];
        } else if (during.length === 0 && isUniform) {
          // Only the new version may fail a deploy: it breaks an instance, or works on none.
          const breaks = (unit) => world.works(unit, had.get(unit)) && !world.works(unit, version);
          expect(launched.some(breaks) || fit(version).length === 0).toBe(true);
          if (phase === "reverted") expect(world.versions()).toEqual([...had.values()]);
        }
        // A version whose latest deploy failed is no target for a rollback.
        if (phase !== "done" && settled.at(-1) !== deployed) {
          settled = settled.filter((one) => one !== deployed);
        }
        isUniform = phase !== "failed" && new Set(world.versions()).size === 1;
        await disturb(after);
        await world.idle();
      }
    },
  );
  const { SEED = "19", RUNS = "150" } = process.env;
  await fc.assert(property, { seed: Number(SEED), numRuns: Number(RUNS) });
}, 300_000);
