import { decideService, type ScalerState } from "@flotilla/cloud/service-scaling";
import { expect, it } from "vitest";
import { MINUTE, PoolWorld } from "../../../../test/support/pool-world.js";

const HOUR = 60 * MINUTE;
const STEP_MS = 30_000;
const SEED = Number(process.env["SEED"] ?? 4);
const POLICY = { min: 2, max: 40, cpu: 60, intervalMs: STEP_MS };
const WINDOWS = { upWindowMs: MINUTE, downWindowMs: 5 * MINUTE };

/** Mulberry32. */
function randomOf(seed: number): () => number {
  let state = seed;
  return () => {
    state = (state + 0x6d2b79f5) | 0;
    let t = Math.imul(state ^ (state >>> 15), 1 | state);
    t = (t + Math.imul(t ^ (t >>> 7), 61 | t)) ^ t;
    return ((t ^ (t >>> 14)) >>> 0) / 2 ** 32;
  };
}

/** CPUs in use: 0.3 at midnight and 8 at noon, with noise of 20% and single samples of twice as much. */
function loadAt(ms: number, random: () => number): number {
  const daily = 0.3 + 7.7 * Math.sin((Math.PI * ms) / (24 * HOUR)) ** 2;
  return daily * (0.8 + 0.4 * random()) * (random() < 0.01 ? 2 : 1);
}

/** Runs both autoscalers with their defaults for 25 hours. Leaders change now and then. */
async function simulateDay(withReports: boolean) {
  const random = randomOf(SEED);
  const world = await PoolWorld.start();
  const start = world.now;
  await world.setPool({ min: 1, max: 20 });
  let state: ScalerState | undefined;
  let count = POLICY.min;
  let peak = 0;
  let waitingSince = start;
  let longestWaitMs = 0;
  while (world.now - start < 25 * HOUR) {
    world.bootMs = MINUTE + 2 * MINUTE * random();
    if (random() < 0.002) await world.elect();
    await world.scale(count, "CPU=0.5");
    const minute = withReports ? ((world.now - start) / MINUTE) % 8 : undefined;
    if (minute === 0) await world.startUnit("report.service", "CPU=2\n[Service]\nType=oneshot");
    if (minute === 4) await world.destroyUnit("report.service");
    await world.run(STEP_MS, STEP_MS);
    const names = [...world.view.units.keys()].filter((name) => name.startsWith("web@"));
    const serving = names.filter((name) => world.view.states.has(name));
    const cpu = (100 * loadAt(world.now - start, random)) / (0.5 * serving.length);
    const instances = names.map((name) =>
      serving.includes(name)
        ? ({ name, state: "measured", usage: { cpu } } as const)
        : ({ name, state: "unplaced" } as const),
    );
    const observation = { nowMs: world.now, instances };
    ({ count, state } = decideService({ ...POLICY, ...WINDOWS }, observation, state));
    peak = Math.max(peak, world.servers.size);
    if (world.waiting.length === 0) waitingSince = world.now;
    longestWaitMs = Math.max(longestWaitMs, world.now - waitingSince);
  }

  expect(longestWaitMs).toBeLessThanOrEqual(8 * MINUTE);
  return { world, peak };
}

it(`machines follow a day's load up once and down once (SEED=${SEED})`, async () => {
  const { world, peak } = await simulateDay(false);
  // At noon, 8 CPUs at 60% need 27 instances, and four fit on a machine.
  expect([7, 8, 9]).toContain(peak);
  expect(world.created).toHaveLength(peak);
  expect(world.created.at(-1)!.at).toBeLessThan(world.deleted[0].at);
  expect(world.servers.size).toBe(1);
});

it(`a job that needs a whole machine every eight minutes causes no flapping (SEED=${SEED})`, async () => {
  const { world, peak } = await simulateDay(true);
  // Instances that spread to the job's machine can cost an extra one until they are moved together.
  expect(world.created.length).toBeLessThanOrEqual(peak + 4);
  const undone = world.deleted.filter(({ at }) =>
    world.created.some((each) => each.at > at && each.at - at < 30 * MINUTE),
  );
  const gapsMs = undone.slice(1).map(({ at }, i) => at - undone[i].at);
  expect(Math.min(...gapsMs)).toBeGreaterThan(HOUR);
  expect(world.servers.size).toBe(2);
});
