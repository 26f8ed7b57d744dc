import { ProviderError } from "@flotilla/cloud/providers";
import { describe, expect, it } from "vitest";
import { keys, MINUTE, PoolWorld } from "../../../../test/support/pool-world.js";
import { launchOf } from "../../../state/runs/launch.js";
import { explainPools } from "../explain.js";
import { poolFindings } from "../findings.js";
import { leftoverKeys } from "./leftovers.js";

/** Starts a pool, and waits until it has settled with so many instances of one CPU. */
async function settled(instances: number, pool = {}, options?: string): Promise<PoolWorld> {
  const world = await PoolWorld.start();
  await world.setPool(pool);
  await world.scale(instances, options);
  await world.run(3 * MINUTE);
  return world;
}

const findings = (world: PoolWorld) => poolFindings(world).map(({ code }) => code);
const explained = (world: PoolWorld, unit: string) =>
  explainPools(unit, world.view, world.planner)[0].reason;
const gaps = (times: number[]) => times.slice(1).map((time, i) => (time - times[i]) / 1_000);
const timesOf = (world: PoolWorld, call: string) =>
  world.calls.filter((each) => each.call === call).map(({ at }) => at);

describe("growing", () => {
  it("adds exactly the machines that the waiting units need, at once", async () => {
    const world = await settled(5);
    expect(world.waiting).toEqual([]);
    expect(world.states).toEqual(["ready", "ready", "ready"]);
    expect(gaps(timesOf(world, "create"))).toEqual([0, 0]);
    expect(await world.tokens()).toBe(0);
  });

  it("adds none for units that wait only briefly", async () => {
    const world = await settled(0, { addDelayMs: MINUTE });
    for (const count of [1, 0, 1, 0]) {
      await world.scale(count);
      await world.run(50_000);
    }
    expect(world.created).toEqual([]);
  });

  it.each([
    ["is too large", "CPU=3", /would not fit it: .*CPU/],
    [
      "needs another label",
      "CPU=1\n[X-Fleet]\nMachineMetadata=disk=ssd",
      /would not fit it: .*disk/,
    ],
    ["names another machine", "CPU=1\nMachine=manager", /would not fit it/],
  ])("adds none for a unit that %s", async (_, options, reason) => {
    const world = await settled(1, {}, options);
    expect(world.created).toEqual([]);
    expect(explained(world, "web@1.service")).toMatch(reason);
  });

  it("adds none for a unit that has failed on every machine", async () => {
    const world = await settled(1);
    const launch = launchOf(world.view, "web@1.service")!;
    await world.put("failure", "web@1.service", { launch, count: 3, at: 0, on: world.workers });
    await world.run(3 * MINUTE);
    expect(world.waiting).toEqual(["web@1.service"]);
    expect(world.created).toHaveLength(1);
  });

  it("learns from the first machine that it is smaller than its flavor", async () => {
    const world = await PoolWorld.start();
    world.capacity.memory = 3.8 * 2 ** 30;
    await world.setPool();
    await world.scale(1, "Memory=4G");
    await world.run(60 * MINUTE);
    expect(world.created).toHaveLength(1);
    expect(world.servers.size).toBe(0);
  });

  it("stops at the maximum, and says so", async () => {
    const world = await settled(9, { max: 2 });
    expect(world.created).toHaveLength(2);
    expect(findings(world)).toContain("pool-full");
    expect(explained(world, world.waiting[0])).toMatch(/has its maximum of 2/);
  });

  it("adds one machine for a unit that fits two pools, from the pool that it names", async () => {
    const world = await PoolWorld.start();
    await world.setPool({}, "a");
    await world.setPool({}, "b");
    await world.scale(1);
    await world.run(3 * MINUTE);
    expect(world.created).toHaveLength(1);
    await world.startUnit("db.service", "CPU=2\n[X-Fleet]\nMachineMetadata=pool=b");
    await world.run(3 * MINUTE);
    expect(world.created.slice(1).map(({ server }) => server.tags.pool)).toEqual(["b"]);
  });
});

describe("shrinking", () => {
  it("deletes idle machines down to the minimum, and their leftovers", async () => {
    const world = await settled(6, { min: 1 });
    await world.scale(0);
    await world.run(9 * MINUTE);
    expect(world.deleted).toEqual([]);
    await world.run(4 * MINUTE);
    expect(world.states).toEqual(["ready"]);
    expect(world.servers.size).toBe(1);
    const gone = world.deleted.map(({ server }) => server.name).sort();
    const leftovers = (time: number) => leftoverKeys(world.view, keys, time).sort();
    expect(leftovers(0)).toEqual(gone.map(keys.override));
    expect(leftovers(world.now)).toEqual([
      ...gone.map((id) => keys.of("member", id)),
      ...gone.map(keys.override),
    ]);
  });

  it("moves the units of lightly used machines together, and none ever waits", async () => {
    const world = await settled(3, { min: 3 }, "CPU=0.5");
    await world.scale(0);
    await world.scale(3, "CPU=0.5");
    await world.run(MINUTE);
    expect(new Set([...world.view.schedule.values()].map(({ value }) => value.machine)).size).toBe(
      3,
    );
    await world.setPool({ min: 0 });
    for (let step = 0; step < 200; step++) {
      await world.run(10_000);
      expect(world.waiting).toEqual([]);
    }
    expect(world.servers.size).toBe(1);
  });

  it("does not interrupt a unit that has no other instance", async () => {
    const world = await settled(0, { min: 2 });
    await world.startUnit("a.service", "CPU=0.1");
    await world.startUnit("b.service", "CPU=0.1");
    await world.setPool({ min: 0 });
    await world.run(30 * MINUTE);
    expect(world.workers).toHaveLength(2);
  });

  it("lets a job finish, but is not kept by jobs that would fit elsewhere", async () => {
    const world = await settled(0, { min: 2 });
    const job = "CPU=0.1\n[Service]\nType=oneshot";
    await world.startUnit("a.service", "CPU=0.1");
    await world.setPool({ min: 0 });
    await world.run(MINUTE);
    await world.startUnit("job.service", job);
    await world.run(30 * MINUTE);
    expect(world.states).toEqual(["ready", "ready"]);
    await world.destroyUnit("job.service");
    await world.run(MINUTE);
    expect(world.states).toEqual(["ready"]);
  });

  it("keeps a lightly used machine whose units fit nowhere else", async () => {
    const world = await settled(2, {}, "CPU=0.1\n[X-Fleet]\nConflicts=web@*");
    for (let step = 0; step < 30; step++) {
      await world.run(MINUTE, MINUTE);
      expect(world.view.overrides.size).toBe(0);
    }
    expect(world.workers).toHaveLength(2);
  });

  it("keeps its machines through a load that comes and goes every few minutes", async () => {
    const world = await settled(6);
    for (let round = 0; round < 12; round++) {
      await world.scale(round % 2 === 0 ? 0 : 6);
      await world.run(8 * MINUTE, MINUTE);
    }
    expect([world.created.length, world.deleted.length]).toEqual([3, 0]);
  });

  it("waits an hour before it shrinks again if it had to grow right after shrinking", async () => {
    const world = await settled(1);
    await world.scale(0);
    await world.run(15 * MINUTE, MINUTE);
    await world.scale(1);
    await world.run(5 * MINUTE, MINUTE);
    await world.scale(0);
    await world.run(50 * MINUTE, MINUTE);
    expect(world.deleted).toHaveLength(1);
    await world.run(15 * MINUTE, MINUTE);
    expect(world.deleted).toHaveLength(2);
  });

  it("leaves a machine alone that an operator has cordoned", async () => {
    const world = await settled(0, { min: 1 });
    await world.put("override", world.workers[0], { metadata: {}, availability: "cordoned" });
    await world.setPool({ min: 0 });
    await world.run(30 * MINUTE);
    expect(world.deleted).toEqual([]);
  });

  it("waits until an image that exists only there has been copied", async () => {
    const world = await settled(0, { min: 1 });
    await world.put("imageTag", "localhost/app:1", { digest: "sha256:1" });
    await world.put("imageCopy", `sha256:1/${world.workers[0]}`, {});
    await world.setPool({ min: 0 });
    await world.run(15 * MINUTE);
    expect(world.states).toEqual(["draining"]);
    await world.put("imageCopy", "sha256:1/manager", {});
    await world.run(MINUTE);
    expect(world.states).toEqual([]);
  });

  it.each([
    ["is healthy", "healthy", MINUTE],
    ["has had five minutes", "starting", 5 * MINUTE],
  ])("keeps a drained machine until its moved unit %s", async (_, health, ms) => {
    const world = await settled(1, { min: 2 });
    const unit = "web@1.service";
    const target = world.view.schedule.get(unit).value.machine;
    const machine = world.workers.find((id) => id !== target);
    const state = world.view.states.get(unit).get(target).value;
    await world.put("state", `${unit}/${target}`, { ...state, health: "starting" });
    await world.put("departure", unit, {
      from: [{ machine, cause: "drain", reason: "", at: world.now }],
    });
    await world.setPool({ min: 1, max: 1 });
    await world.run(MINUTE);
    expect(world.states).toEqual(["draining", "ready"]);
    await world.put("state", `${unit}/${target}`, { ...state, health });
    await world.run(ms);
    expect(world.states).toEqual(["ready"]);
  });

  it("takes a draining machine back rather than create another", async () => {
    const world = await settled(0, { min: 1 });
    await world.put("imageTag", "localhost/app:1", { digest: "sha256:1" });
    await world.put("imageCopy", `sha256:1/${world.workers[0]}`, {});
    await world.setPool({ min: 0 });
    await world.run(15 * MINUTE);
    await world.scale(1);
    await world.run(MINUTE);
    expect(world.waiting).toEqual([]);
    expect(world.created).toHaveLength(1);
  });

  it("obeys a lower maximum even if units then wait, and stops them first", async () => {
    const world = await settled(4);
    world.gate = (name, effect) => {
      const leaving = [...world.view.records.poolMachine].filter(
        ([, { value }]) => value.state === "deleting",
      );
      const isLoaded = ([id]) => [...world.view.states.values()].some((each) => each.has(id));
      if (name === "delete") expect(leaving.filter(isLoaded)).toEqual([]);
      return effect();
    };
    await world.setPool({ max: 1 });
    await world.run(2 * MINUTE);
    expect(world.servers.size).toBe(1);
    expect(world.waiting).toHaveLength(2);
  });

  it("can give up its servers, which stay usable", async () => {
    const world = await settled(4);
    await world.setPool({ removing: "keep-servers" });
    await world.run(MINUTE);
    expect(world.view.records.pool.size).toBe(0);
    expect(world.workers).toHaveLength(2);
    expect(world.waiting).toEqual([]);
  });
});

describe("machines that must never be deleted", () => {
  const home = (machine: string) => ({ machine, machineName: machine });
  const copy = "0123456789abcdef";
  const PROTECTIONS = {
    "a manager": (world, id) =>
      world.put("member", id, { ...world.view.records.member.get(id).value, role: "manager" }),
    "a volume": (world, id) => world.put("volume", "data", { ...home(id), id: copy }),
    "a copy of a volume": (world, id) => world.put("volumeCopy", `data@${copy}/${id}`, {}),
    "the target of a move": (world, id) =>
      world.put("volumeMove", "1", { to: id, units: [], volumes: [] }),
    "a sticky unit": (world, id) => world.put("sticky", "db.service", home(id)),
    "a user's snapshot": (world, id) => world.put("volumeSnapshots", id, { volumes: ["data"] }),
  };
  /** A checkpoint is taken only on a machine that has the volume, so it races with no deletion. */
  const checkpoint = (world, machine) =>
    world.put("checkpoint", copy, {
      project: "shop",
      projectCreatedAt: 0,
      deployment: "",
      term: 0,
      at: 0,
      pausedMs: 0,
      state: "ready",
      revision: 1,
      parts: [{ name: "data", machine, method: "copy", pause: "stop" }],
    });

  it.each(Object.entries({ ...PROTECTIONS, "a checkpoint": checkpoint }))(
    "keeps %s: idle, surplus and dead",
    async (_, protect) => {
      const world = await settled(0, { min: 1 });
      const [id] = world.workers;
      await protect(world, id);
      await world.setPool({ min: 0 });
      await world.run(20 * MINUTE);
      await world.setPool({ max: 0 });
      await world.run(20 * MINUTE);
      expect(findings(world)).toContain("pool-machine-kept");
      await world.crash(id);
      world.serverOf(id)!.state = "failed";
      await world.run(20 * MINUTE);
      expect(world.deleted).toEqual([]);
    },
  );

  it.each(Object.entries(PROTECTIONS))(
    "keeps %s that races with the deletion",
    async (_, protect) => {
      const world = await settled(0, { min: 1 });
      const [id] = world.workers;
      world.gate = async (name, effect) => {
        // The decision to delete has been made, and is on its way to the store.
        if (name === "write" && world.states[0] === "stopping") await protect(world, id);
        return effect();
      };
      await world.setPool({ min: 0 });
      await world.advance(0);
      await world.pass();
      await world.advance(11 * MINUTE);
      await world.pass();
      world.gate = (_name, effect) => effect();
      await world.run(MINUTE);
      expect(world.deleted).toEqual([]);
      expect(world.states).toEqual(["ready"]);
      expect(world.view.machines.get(id)?.value).toMatchObject({
        availability: "active",
        schedulable: true,
      });
    },
  );

  it("keeps servers that it did not create, even with its tags", async () => {
    const world = await settled(1);
    const [original] = world.servers.values();
    const tags = { ...original.tags, request: "other" };
    world.servers.set("clone", { ...original, id: "clone" });
    world.servers.set("stranger", { ...original, id: "stranger", tags });
    await world.run(2 * MINUTE);
    expect(findings(world)).toContain("pool-unknown-server");
    await world.setPool({ removing: "delete-servers" });
    await world.run(5 * MINUTE);
    expect([...world.servers.keys()]).toEqual(["clone", "stranger"]);
    expect(world.view.records.pool.size).toBe(0);
  });

  it.each([
    ["is still empty", { empty: true, discard: true }, 1],
    ["got data at the last moment", { empty: false }, 0],
    ["is not confirmed to be empty", { empty: true }, 0],
  ])("drains a machine with an empty anonymous volume that then %s", async (_, last, deleted) => {
    const world = await settled(0, { min: 1 });
    const key = `anon@${copy}/${world.workers[0]}`;
    const owner = { unit: "web.service", destination: "/data" };
    await world.put("volumeCopy", key, { ...owner, empty: true });
    await world.setPool({ min: 0, max: 0 });
    await world.run(MINUTE);
    expect(world.states).toEqual(["stopping"]);
    await world.put("volumeCopy", key, { ...owner, ...last });
    await world.run(10 * MINUTE);
    expect(world.deleted).toHaveLength(deleted);
  });

  it("deletes nothing while the record of a volume cannot be read", async () => {
    const world = await settled(0, { min: 1 });
    await world.store.put(keys.of("volume", "data"), '{"format":99}');
    await world.setPool({ min: 0, max: 0 });
    await world.run(20 * MINUTE);
    expect(world.deleted).toEqual([]);
    expect(poolFindings(world)[0].what).toMatch(/volumes\/data cannot be read/);
  });
});

describe("failures", () => {
  it("replaces a machine that stays down, and locks it out", async () => {
    const world = await settled(0, { min: 1, max: 1 });
    const [id] = world.workers;
    await world.crash(id);
    await world.run(9 * MINUTE);
    expect(world.deleted).toEqual([]);
    await world.run(4 * MINUTE);
    expect(world.workers).toEqual([world.created[1].server.name]);
    expect(world.view.records.member.get(id)?.value.removed).toBe(true);
  });

  it("replaces a machine at once whose server was deleted", async () => {
    const world = await settled(0, { min: 1, max: 1 });
    await world.crash(world.workers[0]);
    world.servers.clear();
    await world.run(3 * MINUTE);
    expect(world.workers).toHaveLength(1);
  });

  it("deletes only one running server while all are partitioned from the managers", async () => {
    const world = await settled(0, { min: 4, max: 4 });
    const originals = world.workers;
    world.bootMs = Infinity;
    for (const id of originals) await world.crash(id);
    await world.run(120 * MINUTE, 30_000);
    expect(originals.filter((id) => world.serverOf(id))).toHaveLength(3);
  });

  it("replaces servers that never join, with a growing delay", async () => {
    const world = await PoolWorld.start();
    world.bootMs = Infinity;
    await world.setPool({ min: 1, joinTimeoutMs: MINUTE });
    await world.run(12 * MINUTE, 5_000);
    expect(gaps(timesOf(world, "create")).slice(0, 5)).toEqual([65, 70, 80, 100, 140]);
    expect(findings(world)).toContain("pool-boot");
    world.bootMs = 10_000;
    await world.run(15 * MINUTE);
    expect([world.states, world.servers.size, await world.tokens()]).toEqual([["ready"], 1, 0]);
    expect(findings(world)).not.toContain("pool-boot");
  });

  it("deletes a server in error without waiting for it to join", async () => {
    const world = await PoolWorld.start();
    await world.setPool({ min: 1 });
    await world.run(10_000);
    Object.assign(world.created[0].server, { state: "failed", fault: "No valid host was found" });
    await world.run(10_000);
    expect(world.deleted).toHaveLength(1);
    expect(poolFindings(world)[0].what).toMatch(/its server failed: No valid host/);
  });

  it("backs off on quota errors, and still deletes idle machines", async () => {
    const world = await settled(0, { min: 1 });
    world.errors.create = new ProviderError("quota", "Quota exceeded for cores");
    await world.scale(6);
    await world.run(40 * MINUTE, 5_000);
    expect(gaps(timesOf(world, "create").slice(1))).toEqual([
      5, 10, 20, 40, 80, 160, 320, 600, 600,
    ]);
    expect([world.states, await world.tokens()]).toEqual([["ready"], 0]);
    expect(explained(world, world.waiting[0])).toMatch(/but Quota exceeded/);
    await world.scale(0);
    await world.setPool({ min: 0 });
    await world.run(12 * MINUTE);
    expect(world.servers.size).toBe(0);
    expect(findings(world)).not.toContain("pool-quota");
  });

  it("makes no call before a rate limit ends, also under a new leader", async () => {
    const world = await PoolWorld.start();
    world.errors.create = new ProviderError("rate-limit", "slow down", { retryAfterMs: 120_000 });
    await world.setPool({ min: 1 });
    await world.run(10_000);
    const count = world.calls.length;
    delete world.errors.create;
    await world.elect();
    await world.run(110_000);
    expect(world.calls).toHaveLength(count);
    await world.run(10_000);
    expect(world.created).toHaveLength(1);
  });

  it("tries new credentials at once, and deletes nothing meanwhile", async () => {
    const world = await settled(0, { min: 1 });
    world.errors.list = new ProviderError("authentication", "the credential has expired");
    await world.crash(world.workers[0]);
    await world.run(30 * MINUTE);
    expect(poolFindings(world)[0]).toMatchObject({
      severity: "error",
      code: "pool-authentication",
    });
    expect(world.states).toEqual(["ready"]);
    delete world.errors.list;
    await world.setPool({ generation: "2" });
    await world.run(10_000);
    expect(world.created).toHaveLength(2);
  });

  it("adopts a server whose creation was not answered", async () => {
    const world = await PoolWorld.start();
    world.gate = async (name, effect) => {
      const result = await effect();
      if (name === "create") throw new ProviderError("unavailable", "connection reset");
      return result;
    };
    await world.setPool({ min: 1 });
    await world.run(10 * MINUTE);
    expect([world.states, world.created.length]).toEqual([["ready"], 1]);
  });

  it("repeats a deletion that fails, and reports it", async () => {
    const world = await settled(0, { min: 1 });
    world.errors.delete = new ProviderError("invalid", "the server is locked");
    await world.setPool({ min: 0, max: 0 });
    await world.run(150_000);
    expect(gaps(timesOf(world, "delete"))).toEqual([60, 60]);
    expect(findings(world)).toContain("pool-delete-failed");
    delete world.errors.delete;
    await world.run(2 * MINUTE);
    expect([world.states, world.servers.size]).toEqual([[], 0]);
  });
});
