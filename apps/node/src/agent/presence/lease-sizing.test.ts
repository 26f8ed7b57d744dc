import { expect, it, vi } from "vitest";
import {
  MACHINE,
  member,
  pass,
  startMachine,
  stored,
  useVirtualStore,
} from "../../../test/support/lease-world.js";

useVirtualStore();

const isWrite = (call) => ["put", "txn", "leaseGrant"].includes(call);

/** A machine whose TTL has just grown to 12 s, for a reason that is gone. */
async function grownMachine() {
  const machine = await startMachine();
  machine.link.size = 30;
  await pass(5);
  machine.link.size = 3;
  expect(machine.presence.ttlSeconds).toBe(12);
  return machine;
}

/** Returns the shortest TTL of the next seconds. `step` runs before each of them. */
async function shortestTtl(presence, seconds, step = (_second) => undefined) {
  let shortest = presence.ttlSeconds;
  for (let second = 0; second < seconds; second++) {
    step(second);
    await pass(1);
    shortest = Math.min(shortest, presence.ttlSeconds);
  }
  return shortest;
}

/** Each is called once a second. All but the first leave every heartbeat prompt. */
const DISTURBANCES = {
  "heartbeats are slow, but would not make a shorter TTL grow": ({ link }) => {
    link.delayMs = () => 600;
  },
  "writes are slow": ({ link, store }, second) => {
    link.delayMs = (call) => (isWrite(call) ? 1_000 : 0);
    if (second % 45 === 0) void store.put("/any", "");
  },
  "a write hangs": ({ link, store }, second) => {
    link.delayMs = (call) => (call === "put" ? 76_000 : 0);
    if (second === 0) void store.put("/any", "");
  },
  "only the grant of the shorter lease shows that writes are slow": ({ link }) => {
    link.delayMs = (call) => (isWrite(call) ? 1_000 : 0);
  },
  "other machines' leases grow": ({ link }, second) => {
    link.machines.set("other", { value: { ttlSeconds: 3 * 2 ** Math.floor(second / 45) } });
  },
  "another machine loses its lease again and again": ({ link }, second) => {
    if (second % 45 < 10) link.machines.delete("other");
    else link.machines.set("other", { value: { ttlSeconds: 48 } });
  },
  "the host is overloaded": ({ link }) => {
    link.loadPerCore = 40;
  },
};

it.each(Object.keys(DISTURBANCES))("keeps its long lease while %s", async (name) => {
  const machine = await grownMachine();
  const { link, presence } = machine;
  const { lease } = await stored(MACHINE);
  await shortestTtl(presence, 150, (second) => DISTURBANCES[name](machine, second));
  expect((await stored(MACHINE)).lease).toBe(lease);

  Object.assign(link, { delayMs: () => 0, loadPerCore: 0 });
  await pass(100);
  expect(presence.ttlSeconds).toBe(3);
});

it("shrinks after a calm minute, although another machine keeps a long TTL", async () => {
  const { link, presence } = await grownMachine();
  link.machines.set("other", { value: { ttlSeconds: 48 } });
  expect(await shortestTtl(presence, 59)).toBe(12);
  await pass(25);

  link.isLost = () => true;
  await pass(3.1);
  expect(await stored(MACHINE)).toBeNull();
});

it("gives a shrink up while a heartbeat is late, without a write", async () => {
  const { link, presence } = await grownMachine();
  while (presence.ttlSeconds === 12) await pass(0.1);

  link.delayMs = () => 60_000;
  await pass(5);
  expect(presence.ttlSeconds).toBe(12);
});

it("grows while a heartbeat is still unanswered", async () => {
  const { link, presence } = await startMachine();
  link.delayMs = (call) => (call === "leaseKeepAlive" ? 1_400 : 0);
  let leastValidMs = presence.validMs;
  for (let step = 0; step < 200; step++) {
    await pass(0.1);
    leastValidMs = Math.min(leastValidMs, presence.validMs);
  }

  // With a second left, the agent stops fenced units.
  expect(leastValidMs).toBeGreaterThan(1_000);
  expect(link.registrations).toBe(1);
});

it.each([
  [10, 12],
  [130, 6],
])("answers one late heartbeat %i s after a shrink with a TTL of %i s", async (seconds, ttl) => {
  const { link, presence } = await grownMachine();
  while (presence.ttlSeconds > 3) await pass(1);
  await pass(seconds);

  link.heartbeats = 0;
  link.delayMs = (call) => (call === "leaseKeepAlive" && link.heartbeats === 1 ? 450 : 0);
  await pass(5);
  expect(presence.ttlSeconds).toBe(ttl);
});

it("finishes a growth although newer writes are always in progress", async () => {
  const { link, presence, store } = await startMachine();
  link.delayMs = (call) => (call === "put" ? 8_000 : 0);
  const write = () => void store.put("/any", "", { lease: presence.lease });
  write();
  link.size = 8;
  await shortestTtl(presence, 25, write);
  expect(presence.ttlSeconds).toBe(6);
});

// With the longest pauses between retries, the first longer lease runs out before its first renewal.
it.each([0, 0.5, 0.99])(
  "grows if the store renews the lease, but all answers take longer than the TTL (jitter %d)",
  async (jitter) => {
    const { link, presence } = await startMachine();
    vi.spyOn(Math, "random").mockReturnValue(jitter);
    // An overloaded leader slows its lease clock, so it keeps the lease.
    const { lease } = presence;
    setInterval(() => member.local.leaseKeepAlive(lease).catch(() => undefined), 1_000);
    link.delayMs = () => 2_000;
    await pass(60);
    expect(presence.validMs).toBeGreaterThan(0);
    expect(link.registrations).toBe(1);
  },
);

it("does not bring an expired record back with a grant that a partition has delayed", async () => {
  const { link, presence } = await startMachine();
  link.delayMs = (call) => ({ leaseKeepAlive: 60_000, leaseGrant: 2_000 })[call] ?? 0;
  await pass(7);
  expect(await stored(MACHINE)).toBeNull();
  expect(presence.validMs).toBe(0);
});
