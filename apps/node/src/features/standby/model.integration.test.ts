import { expect, it } from "vitest";
import { randomOf } from "../../../test/support/random.js";
import { DECISIONS, StandbyWorld } from "../../../test/support/standby-world.js";

const { SEED = "1", RUNS = "100" } = process.env;
const seeds = Array.from({ length: Number(RUNS) }, (_, i) => Number(SEED) + i);

/** Runs five minutes of faults, and then repairs everything. */
function run(seed: number, decisions = DECISIONS): StandbyWorld {
  const random = randomOf(seed);
  const world = new StandbyWorld(random, decisions);
  try {
    for (let tick = 0; tick < 600; tick++) {
      if (random() < 0.08) world.disturb();
      world.tick();
    }
    world.machines.forEach(world.repair);
    for (let tick = 0; tick < 120; tick++) world.tick();
  } catch (cause) {
    throw new Error(`SEED=${seed}, after ${world.now} ms: ${cause.message}`, { cause });
  }
  return world;
}

it("keeps its invariants under faults, and recovers from them", () => {
  const totals = {};
  for (const seed of seeds) {
    const world = run(seed);
    expect(world.now - world.lastWriteAt, `SEED=${seed}`).toBeLessThan(10_000);
    const replica = DECISIONS.replicaOf(world.state());
    expect(world.now - replica.at, `SEED=${seed}`).toBeLessThan(50_000);
    for (const [kind, count] of Object.entries(world.counts)) {
      totals[kind] = (totals[kind] ?? 0) + count;
    }
  }
  for (const [kind, count] of Object.entries(totals)) {
    expect(count, kind).toBeGreaterThan(seeds.length / 10);
  }
});

const real = DECISIONS;
const BUGS: [string, Partial<typeof DECISIONS>, string][] = [
  [
    "promotes before the lease has expired",
    {
      nextStep: (facts) => real.nextStep({ ...facts, isLeased: false }),
      snapshotToPromote: (state) => real.snapshotToPromote({ ...state, isLeased: false }),
    },
    "a second writer",
  ],
  [
    "lets units outlast the lease",
    {
      writeDeadline: (facts) => real.writeDeadline({ ...facts, leaseEnd: facts.leaseEnd + 9_000 }),
    },
    "a second writer",
  ],
  [
    "ignores max-loss",
    { nextStep: (facts) => real.nextStep({ ...facts, maxLossMs: Infinity }) },
    "beyond max-loss",
  ],
  [
    "forgets that a partitioned primary still takes writes",
    {
      replicaOf(state) {
        const replica = real.replicaOf(state);
        return replica && { ...replica, lossMs: Math.max(0, replica.lossMs - 7_000) };
      },
    },
    "loss",
  ],
  ["acknowledges a cut transfer", { isAcknowledged: () => true }, "incomplete or missing"],
  ["trusts a report of an earlier epoch", { currentProgress: (_, progress) => progress }, "SEED"],
  [
    "deletes the old standby before the new one is complete",
    { mayForget: ({ home }, machine) => ![home.machine, home.standby.machine].includes(machine) },
    "incomplete or missing",
  ],
  [
    "receives from a deposed primary",
    { refusalOf: () => undefined, neededSnapshots: () => [] },
    "incomplete or missing",
  ],
  [
    "ends a planned move without the last transfer",
    {
      snapshotToPromote: (state) =>
        state.move.failover || state.progress?.shipped?.machine !== state.move.to
          ? real.snapshotToPromote(state)
          : state.progress.shipped.snapshot,
    },
    "a planned move lost writes",
  ],
  [
    "discards the old copy in a failover",
    {
      planFailover(...args) {
        const move = real.planFailover(...args);
        return {
          ...move,
          volumes: [{ ...move.volumes[0], previous: { machine: move.to, id: "first" } }],
        };
      },
    },
    "unshipped writes was deleted",
  ],
];

it.each(BUGS)("finds a seeded bug: %s", (_, bug, violation) => {
  expect(() => seeds.forEach((seed) => void run(seed, { ...real, ...bug }))).toThrow(violation);
});
