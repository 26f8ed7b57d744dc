import { expect, it, vi } from "vitest";
import {
  keys,
  MACHINE,
  member,
  pass,
  settle,
  startMachine,
  stored,
  useVirtualStore,
} from "../../../test/support/lease-world.js";
import { markDown } from "../../engine/failover/mark-down.js";
import { decodeRecord } from "../../state/records.js";
import { putOp } from "../../state/writes/registry.js";

useVirtualStore();

const MARKED_DOWN = keys.of("markedDown", "m");

/** Marks the machine as down, as the failure detector does. */
async function markMachineDown() {
  const found = await stored(MACHINE);
  const machine = { ...found, value: decodeRecord("machine", found.value) };
  const context = { store: member.local, keys, view: { states: new Map() } };
  expect(await settle(markDown(context, machine, new AbortController().signal))).toBe(true);
}

/** Starts a machine with a long lease and a fenced unit, which is then partitioned and marked as down. */
async function startPartitioned() {
  const { presence, link, store } = await startMachine();
  link.size = 30;
  await pass(5);
  await settle(store.put("/fenced", "", { lease: presence.lease }));
  link.isLost = () => true;
  await markMachineDown();
  return presence;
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
  await pass(140);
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

it("sends as many heartbeats after an overload as its cluster's size needs", async () => {
  const { presence, link } = await startMachine();
  link.size = 30;
  for (const delayMs of [0, 2_000, 4_000]) {
    link.delayMs = () => delayMs;
    await pass(30);
  }
  link.delayMs = () => 0;
  await pass(30);
  expect(presence.ttlSeconds).toBe(48);

  link.heartbeats = 0;
  await pass(30);
  expect(link.heartbeats).toBe(10);
});

it("registers again under the same lease if it was marked as down, even if an answer is lost", async () => {
  const { presence, link, store } = await startMachine();
  const { lease } = presence;
  await settle(store.put("/fenced", "", { lease }));
  await markMachineDown();
  await settle(presence.update({ name: "renamed" }, new AbortController().signal));
  expect(await stored(MACHINE)).toBeNull();

  link.isMarkedDown = true;
  link.isLost = (call, direction) => call === "txn" && direction === "answer";
  await pass(1);
  expect(await stored(MACHINE)).not.toBeNull();
  Object.assign(link, { isMarkedDown: false, isLost: () => false });
  await pass(10);
  expect(link.registrations).toBe(2);
  expect(presence.lease).not.toBe(lease);

  await settle(store.put("/later", "", { lease: presence.lease }));
  for (const key of [MACHINE, "/fenced", "/later"]) expect((await stored(key)).lease).toBe(lease);
  expect(await stored(MARKED_DOWN)).toBeNull();
});

it("lets a copy of a machine that was marked as down register only after that one's lease", async () => {
  const original = await startPartitioned();
  expect(original.validMs).toBeGreaterThan(0);

  await startMachine({ locationId: "elsewhere" });
  expect(original.validMs).toBe(0);
  expect(await stored("/fenced")).toBeNull();
});

it("takes over the TTL and the lease of its previous process if that was marked as down", async () => {
  const crashed = await startPartitioned();

  const { presence } = await startMachine();
  expect(crashed.validMs).toBeGreaterThan(0);
  expect(presence.ttlSeconds).toBe(crashed.ttlSeconds);
  await settle(presence.forgetPredecessor());
  for (const key of ["/fenced", MARKED_DOWN]) expect(await stored(key)).toBeNull();
});

it("can still write with a fixed TTL if its record is missing", async () => {
  const { presence, link, store } = await startMachine({ isAdaptive: false });
  await settle(member.local.delete(MACHINE));
  link.isMarkedDown = true;
  await pass(2);

  await settle(store.put("/later", "", { lease: presence.lease }));
  expect(await stored("/later")).not.toBeNull();
});

it("fails if a copy has taken its place while it was marked as down", async () => {
  const { presence, link } = await startMachine();
  const own = JSON.parse(Buffer.from((await stored(MACHINE)).value).toString());
  await settle(member.local.put(MACHINE, JSON.stringify({ ...own, bootId: "copy" })));
  link.isMarkedDown = true;
  await expect(settle(presence.failed)).rejects.toMatchObject({ code: "duplicate-machine" });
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
      await pass(step < 60 ? 0.1 : 0.9);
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
