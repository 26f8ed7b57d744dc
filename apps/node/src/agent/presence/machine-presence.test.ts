// A real store member and real presences, in virtual time.
import { startStore } from "@flotilla/kv";
import { pino } from "pino";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { registryKeys } from "../../state/keys.js";
import { putOp } from "../../state/writes/registry.js";
import { overriding } from "../../store/observed-store.js";
import { ResizableLeases } from "../../store/resizable-leases.js";
import { MachinePresence } from "./machine-presence.js";

const keys = registryKeys("/flotilla/");
const MACHINE = keys.machine("m");
const CALLS = ["get", "put", "txn", "leaseGrant", "leaseKeepAlive", "leaseRevoke"];
const delay = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

let member: Awaited<ReturnType<typeof startStore>>;

beforeEach(async () => {
  vi.useFakeTimers();
  member = await settle(startStore({ listenClientUrls: [] }));
});

afterEach(async () => {
  await settle(member.stop());
  vi.useRealTimers();
});

/** Advances the clock until a promise has settled. */
async function settle(work) {
  const done = vi.fn();
  work.then(done, done);
  while (done.mock.calls.length === 0) await vi.advanceTimersByTimeAsync(5);
  return work;
}

const pass = (seconds) => vi.advanceTimersByTimeAsync(seconds * 1_000);
const stored = (key) => member.local.get(key, { serializable: true });

/** Registers a machine. `link` sets the delay of each message, and whether it is lost. */
async function startMachine({ maxSeconds = 48 } = {}) {
  const link = { delayMs: () => 0, isLost: () => false, size: 3, heartbeats: 0, registrations: 0 };
  async function travel() {
    await delay(link.delayMs());
    if (link.isLost()) throw new Error("lost");
  }
  const remote =
    (target, name) =>
    async (...args) => {
      if (name === "leaseKeepAlive") link.heartbeats++;
      await travel();
      return await target[name](...args).finally(travel);
    };

  const calls = Object.fromEntries(CALLS.map((name) => [name, remote(member.local, name)]));
  const leases = new ResizableLeases({
    store: overriding(member.local, calls),
    inspector: { leaseTimeToLive: remote(member, "leaseTimeToLive") },
    opsMax: () => 16,
  });
  const facts = { name: "m", ip: "127.0.0.1", api: "", version: "", directoryId: "m", bootId: "m" };
  const presence = new MachinePresence({
    store: leases.store,
    keys,
    record: { id: "m", ...facts, metadata: {}, schedulable: true },
    ttlSeconds: 3,
    adaptive: { maxSeconds, leases, clusterSize: () => link.size },
    log: pino({ level: "silent" }),
  });
  presence.onRegistered(() => link.registrations++);
  await settle(presence.start(new AbortController().signal));
  return { presence, link, store: leases.store };
}

it.each([
  [3, 3],
  [8, 6],
  [30, 12],
  [1_000, 48],
])("counts one of %i quiet machines as lost after %i s", async (size, seconds) => {
  const { link } = await startMachine();
  link.size = size;
  await pass(5);
  link.heartbeats = 0;
  await pass(seconds);
  expect(link.heartbeats).toBeLessThanOrEqual(5);

  link.isLost = () => true;
  await pass(seconds * 0.7);
  expect(await stored(MACHINE)).not.toBeNull();
  await pass(seconds * 0.3 + 0.1);
  expect(await stored(MACHINE)).toBeNull();
});

it("keeps its lease while delays grow beyond the TTL, and shortens it afterwards", async () => {
  const { presence, link } = await startMachine();
  for (const delayMs of [500, 1_000, 2_000]) {
    link.delayMs = () => delayMs;
    await pass(40);
  }
  expect(presence.ttlSeconds).toBe(24);

  link.delayMs = () => 0;
  await pass(80);
  expect(link.registrations).toBe(1);

  link.isLost = () => true;
  await pass(3.1);
  expect(await stored(MACHINE)).toBeNull();
});

it("returns with a lease that lasts, after a sudden overload", async () => {
  const { presence, link } = await startMachine();
  link.delayMs = () => 2_500;
  await pass(90);
  const { registrations } = link;
  await pass(60);
  expect(presence.validMs).toBeGreaterThan(0);
  expect(link.registrations).toBe(registrations);
});

it("keeps a fixed TTL", async () => {
  const { presence, link } = await startMachine({ maxSeconds: 3 });
  Object.assign(link, { size: 1_000, delayMs: () => 600 });
  await pass(20);
  expect(presence.ttlSeconds).toBe(3);
});

it("covers the deadline of a crashed daemon, even if its successor crashes at once", async () => {
  const crashed = await startMachine();
  crashed.link.size = 30;
  await pass(5);
  crashed.link.isLost = () => true;

  (await startMachine()).link.isLost = () => true;
  await vi.advanceTimersByTimeAsync(crashed.presence.validMs);
  expect(await stored(MACHINE)).not.toBeNull();
});

it.each([31, 34, 38, 44, 52])(
  "keeps its promise if it is partitioned %i s after the cluster shrank",
  async (seconds) => {
    const { presence, link } = await startMachine();
    link.size = 200;
    await pass(1);
    link.size = 3;
    await pass(seconds);

    link.isLost = () => true;
    await vi.advanceTimersByTimeAsync(presence.validMs - 1);
    expect(await stored(MACHINE)).not.toBeNull();
  },
);

it.each([1, 2, 3])(
  "loses no write while the TTL changes and messages are lost (seed %i)",
  async (seed) => {
    let state = seed;
    const random = () => {
      state = (state * 48_271) % 2_147_483_647;
      return state / 2_147_483_647;
    };
    const { presence, link, store } = await startMachine();
    Object.assign(link, { delayMs: () => random() * 100, isLost: () => random() < 0.03 });

    const acknowledged = [];
    const ttls = new Set();
    for (let step = 0; step < 200; step++) {
      link.size = step < 60 ? step : 3;
      const { lease } = presence;
      const key = `/test/${step}`;
      const write =
        step % 2
          ? store.put(key, "", { lease })
          : store.txn({ compare: [], success: [putOp(key, "", lease)] });
      write.then(() => acknowledged.push(key), vi.fn());
      await pass(step < 60 ? 0.1 : 0.6);
      ttls.add(presence.ttlSeconds);
    }

    expect(ttls.size).toBeGreaterThan(2);
    expect(acknowledged.length).toBeGreaterThan(150);
    expect(await Promise.all(acknowledged.map(stored))).not.toContain(null);
  },
);

it("waits for a slow write before it gives up the old lease", async () => {
  const { presence, link, store } = await startMachine();
  link.delayMs = () => 2_000;
  const write = store.put("/slow", "", { lease: presence.lease });
  Object.assign(link, { size: 30, delayMs: () => 0 });
  await settle(write);
  await pass(10);
  expect((await stored("/slow")).lease).toBe((await stored(MACHINE)).lease);
});
