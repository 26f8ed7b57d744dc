import { expect, it } from "vitest";
import { MINUTE, PoolWorld } from "../../../../test/support/pool-world.js";

/**
 * - `before`, `after`: the leader is killed just before or after the effect.
 * - `paused`, `frozen`: it continues after its successor has run for one pass, or for ten minutes.
 */
type Fault = "before" | "after" | "paused" | "frozen";

const STEP_MS = 30_000;

/**
 * Takes a pool through growth, a replacement, shrinking and removal. The fault strikes at the leader's
 * write or provider call with this index. Returns the names of all of them.
 */
async function lifeOfPool(fault?: Fault, index = -1): Promise<string[]> {
  const world = await PoolWorld.start();
  const effects: string[] = [];
  let struck = (): void => {};
  let resume: { at: number; go: () => void } | undefined;
  let interrupted: Promise<void> | undefined;
  world.gate = async (name, effect) => {
    // Most listings change nothing, and a fault there equals one before the next effect.
    if (name === "list" && effects.at(-1) === "list") return effect();
    if (effects.push(name) - 1 !== index) return effect();
    if (fault === "after") await effect();
    const delayMs = { before: Infinity, after: Infinity, paused: STEP_MS, frozen: 10 * MINUTE };
    await new Promise<void>((go) => {
      resume = { at: world.now + delayMs[fault!], go };
      struck();
    });
    return effect();
  };

  async function step(): Promise<void> {
    await world.advance(STEP_MS);
    const pass = world.pass();
    const strike = new Promise<boolean>((resolve) => {
      struck = () => resolve(true);
      if (resume && !interrupted) struck();
    });
    if (await Promise.race([pass.then(() => false), strike])) {
      interrupted = pass.catch(() => undefined);
      await world.elect();
    } else if (resume !== undefined && world.now >= resume.at) {
      resume.at = Infinity;
      resume.go();
      await interrupted;
    }
  }

  /** Only a request that is frozen beyond its abandonment can add a server, which never joins. */
  const extra = () => (fault === "frozen" && effects[index] === "create" ? 1 : 0);

  async function settle(machines: number, created: number): Promise<void> {
    const isSettled = () =>
      world.servers.size === machines &&
      world.workers.length === machines &&
      world.states.filter((state) => state !== "abandoned").join() ===
        Array(machines).fill("ready").join() &&
      (resume?.at ?? Infinity) === Infinity;
    for (let count = 0; count === 0 || !isSettled(); count++) {
      expect(count, `${fault} ${index}: ${world.states}`).toBeLessThan(200);
      await step();
      expect(world.created.length).toBeLessThanOrEqual(created + extra());
    }
    expect(world.waiting).toEqual([]);
  }

  await world.setPool({ idleMs: MINUTE, downTimeoutMs: MINUTE });
  await world.scale(4);
  await settle(2, 2);
  await world.crash(world.workers[0]);
  await settle(2, 3);
  await world.scale(0);
  await world.setPool({ min: 1 });
  await settle(1, 3);
  await world.setPool({ removing: "delete-servers" });
  await settle(0, 3);
  for (let count = 0; count < 20 && world.view.records.pool.size > 0; count++) await step();

  const { pool, poolStatus, poolMachine, member } = world.view.records;
  expect([pool.size, poolStatus.size, poolMachine.size, await world.tokens()]).toEqual([
    0, 0, 0, 0,
  ]);
  expect(world.servers.size).toBe(0);
  const joined = [...member.values()].filter(({ value }) => value.poolMachine !== undefined);
  expect(joined.map(({ value }) => value.removed)).toEqual([true, true, true]);
  expect(resume !== undefined).toBe(fault !== undefined);
  return effects;
}

it.each(["before", "after", "paused", "frozen"] as const)(
  "creates no duplicate server and leaks none if the leader fails at any step (%s)",
  async (fault) => {
    const effects = await lifeOfPool();
    expect(effects.filter((name) => /create|delete/.test(name))).toHaveLength(6);
    for (const index of effects.keys()) await lifeOfPool(fault, index);
  },
  300_000,
);
