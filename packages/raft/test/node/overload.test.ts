import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { MemoryNetwork } from "../../src/node/index.js";
import { openGroup, Words } from "./helpers.js";

const clock = {
  now: () => performance.now(),
  setTimeout: (work, ms) => setTimeout(work, ms),
  clearTimeout: (timer) => clearTimeout(timer),
};
const pass = (ms) => vi.advanceTimersByTimeAsync(ms);
let groups = [];

beforeEach(() => void vi.useFakeTimers());

afterEach(async () => {
  await Promise.all([...groups.map((group) => group.close()), pass(1_000)]);
  vi.useRealTimers();
});

/** Three members with an election timeout of one second, in virtual time. */
async function three(options) {
  const network = new MemoryNetwork({ clock });
  const opening = [1, 2, 3].map((id) => {
    const parts = { transport: network.transport(id), stateMachine: new Words() };
    return openGroup({ id, clock, tickMs: 100, random: () => id / 4, ...parts, ...options });
  });
  await pass(100);
  groups = await Promise.all(opening);
  await pass(5_000);

  const leader = groups.find((group) => group.isLeader);
  return { network, leader, followers: groups.filter((group) => group !== leader) };
}

it("confirms a read that takes longer than its retries are apart", async () => {
  const { network, followers } = await three({});
  network.delay = () => 200;
  const [read] = await Promise.allSettled([followers[0].readBarrier(), pass(10_000)]);
  expect(read.status).toBe("fulfilled");
});

it.each([
  [1, false],
  [5, true],
])(
  "with maxElectionStretch %i, keeps its leader in growing stalls: %s",
  async (maxElectionStretch, isKept) => {
    const { network, leader } = await three({ maxElectionStretch });
    const { id, term } = leader.status();
    for (const stallMs of [800, 1_400, 2_400, 3_500]) {
      network.isolate(id);
      await pass(stallMs);
      network.heal();
      await pass(500);
    }
    expect(leader.isLeader && leader.status().term === term).toBe(isKept);

    // Once the stalls are over, a failed leader is replaced as quickly as ever.
    await pass(50_000);
    const failed = groups.find((group) => group.isLeader);
    network.isolate(failed.status().id);
    await pass(2_200);
    expect(groups.some((group) => group !== failed && group.isLeader)).toBe(true);
  },
);
