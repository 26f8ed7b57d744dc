import { describe, expect, test } from "vitest";
import { connect } from "../src/client/index.js";
import { startStore } from "../src/index.js";
import { startCluster } from "./support/cluster.js";
import { hasEtcd, NO_ETCD, startRealEtcd } from "./support/etcd.js";
import { ownTimeOf } from "./support/own-time.js";

/** How late a lease of milliseconds may end on an idle machine; tests share theirs. */
const LATE_MS = 1000;

describe("TTLs to the millisecond (etcd-io/etcd#11746)", () => {
  test("a lease of 250 ms ends then, and not before", async () => {
    await using store = await startStore();
    await using client = connect({ endpoints: store.clientUrls });
    const asked = performance.now();
    const { id, ttl } = await client.leaseGrant(0.25, { exact: true });
    expect(ttl).toBe(0.25);
    const lived = await ownTimeOf(async () => {
      const { revision } = await client.put("mayfly", "1", { lease: id });
      for await (const { events } of client.watch("mayfly", { startRevision: revision + 1 })) {
        if (events.some(({ type }) => type === "delete")) break;
      }
    });
    expect(performance.now() - asked).toBeGreaterThanOrEqual(250);
    expect(lived).toBeLessThan(250 + LATE_MS);
  });

  test("a renewal gives all of it again", async () => {
    await using store = await startStore();
    await using client = connect({ endpoints: store.clientUrls });
    const { id } = await client.leaseGrant(1, { exact: true });
    expect(await client.leaseKeepAlive(id)).toBe(1);
    expect((await client.leaseTimeToLive(id)).grantedTtl).toBe(1);
    const { id: short } = await client.leaseGrant(1.5, { exact: true });
    expect(await client.leaseKeepAlive(short)).toBe(1.5);
  });

  test("exact TTLs are rounded and bounded in process too", async () => {
    await using store = await startStore();
    expect((await store.local.leaseGrant(0.1234, { exact: true })).ttl).toBe(0.123);
    expect((await store.local.leaseGrant(0.001, { exact: true })).ttl).toBe(0.05);
    await expect(store.local.leaseGrant(9e9 + 1, { exact: true })).rejects.toMatchObject({
      code: "lease-ttl-too-large",
    });
  });

  test("without the exact option, the rounded-up TTL is returned (etcd-io/etcd#14857)", async () => {
    await using store = await startStore();
    expect((await store.local.leaseGrant(0.25)).ttl).toBe(2);
    expect((await store.local.leaseGrant(2.5)).ttl).toBe(3);
  });

  test.skipIf(!hasEtcd)(`etcd's refusal is clear, and leaves no lease${NO_ETCD}`, async () => {
    await using etcd = await startRealEtcd();
    await using client = connect({ endpoints: etcd.endpoints });
    await expect(client.leaseGrant(0.25, { exact: true, id: 7n })).rejects.toMatchObject({
      code: "not-capable",
    });
    expect((await client.leaseTimeToLive(7n)).ttl).toBe(-1);
    expect((await client.leaseGrant(60, { exact: true })).ttl).toBe(60);
  });
});

describe("lease checkpoints (etcd-io/etcd#9395)", () => {
  test("a new leader goes on with what was left, and a renewal counts for it", async () => {
    await using cluster = await startCluster(3, { leaseCheckpointMs: 1000 });
    await using client = connect({ endpoints: cluster.endpoints });
    const old = await client.leaseGrant(600);
    const renewed = await client.leaseGrant(600);
    const left = async (id: bigint): Promise<number> => (await client.leaseTimeToLive(id)).ttl;
    // Two rounds, so that at least one has told of each.
    await expect.poll(() => left(old.id)).toBeLessThan(597);
    expect(await client.leaseKeepAlive(renewed.id)).toBe(600);
    const leader = await cluster.leader();
    const at = cluster.members.indexOf(leader);
    await leader.stop();
    await cluster.members[(at + 1) % 3]?.ready();
    const [less, more] = await Promise.all([left(old.id), left(renewed.id)]);
    // Whole seconds, of which an election may take some of both.
    expect(more - less).toBeGreaterThanOrEqual(2);
  });
});
