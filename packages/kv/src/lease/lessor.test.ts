import { beforeEach, describe, expect, it } from "vitest";
import { codeThrown, DrivenStore } from "../../test/store/driven-store.js";
import { Lessor } from "./lessor.js";

let kv: DrivenStore;
let now: number;
let lessor: Lessor;

beforeEach(() => {
  kv = new DrivenStore();
  now = 1000;
  lessor = new Lessor({ store: kv.store, now: () => now, minTtlSeconds: 2 });
});

describe("Lessor", () => {
  it("raises short TTLs to the minimum and refuses what is too long", () => {
    expect([1, 2, 2.5, 60].map((ttl) => lessor.grantedTtl(ttl))).toEqual([2, 2, 3, 60]);
    expect(codeThrown(() => lessor.grantedTtl(9_000_000_001))).toBe("lease-ttl-too-large");
  });

  it("reports a lease as expired at its deadline, not before", () => {
    lessor.promote(kv.term);
    kv.grant(7n, 3);
    now += 2999;
    expect(lessor.expired()).toEqual([]);
    expect(lessor.nextCheckMs).toBe(1);
    now += 1;
    expect(lessor.expired()).toEqual([7n]);
  });

  it.each([
    ["a prompt quorum", 5, 400, 400, 3_000],
    ["one slow sync", 5, 500, 0, 3_000],
    ["two slow syncs far apart", 5, 500, 60_000, 3_000],
    ["a slow quorum", 5, 500, 500, 7_000],
    ["a very slow quorum", 5, 6_000, 6_000, 11_000],
    ["a slow quorum, without a stretch", 1, 500, 500, 3_000],
  ])("expires a lease of 3 s after %s", (_, maxStretch, delayMs, apartMs, expiryMs) => {
    lessor = new Lessor({ store: kv.store, now: () => now, minTtlSeconds: 2, maxStretch });
    lessor.promote(kv.term);
    lessor.noteDelay(delayMs);
    now += apartMs;
    kv.grant(7n, 3);
    lessor.noteDelay(delayMs);
    now += expiryMs - 1;
    expect(lessor.expired()).toEqual([]);
    now += 1;
    expect(lessor.expired()).toEqual([7n]);
  });

  it("measures a holder's silence in real time, and only as the leader", () => {
    lessor = new Lessor({ store: kv.store, now: () => now, minTtlSeconds: 2, maxStretch: 5 });
    kv.grant(7n, 30);
    expect(lessor.silentMs(7n)).toBeUndefined();

    lessor.promote(kv.term);
    lessor.noteDelay(500);
    now += 500;
    lessor.noteDelay(500);
    now += 1_000;
    expect(lessor.silentMs(7n)).toBe(1_500);
    lessor.renew(7n);
    now += 200;
    expect(lessor.silentMs(7n)).toBe(200);
    expect(lessor.silentMs(8n)).toBeUndefined();
  });

  it("does not report a lease again while its revoke is pending, but retries a lost revoke", () => {
    lessor.promote(kv.term);
    kv.grant(7n, 3);
    now += 3000;
    expect(lessor.expired()).toEqual([7n]);
    now += 2999;
    expect(lessor.expired()).toEqual([]);
    now += 1;
    expect(lessor.expired()).toEqual([7n]);
    kv.revoke(7n);
    now += 60_000;
    expect(lessor.expired()).toEqual([]);
    expect(lessor.nextCheckMs).toBe(Number.POSITIVE_INFINITY);
  });

  it("renews for the whole TTL, but not what has expired", () => {
    lessor.promote(kv.term);
    kv.grant(7n, 3);
    now += 2500;
    expect(lessor.renew(7n)).toBe(3);
    now += 2999;
    expect(lessor.expired()).toEqual([]);
    expect(lessor.timeToLive(7n)).toEqual({ id: 7n, grantedTtl: 3, ttl: 0 });
    now += 1;
    expect(codeThrown(() => lessor.renew(7n))).toBe("lease-not-found");
    expect(lessor.expired()).toEqual([7n]);
    expect(codeThrown(() => lessor.renew(8n))).toBe("lease-not-found");
  });

  it("resets every lease to exactly its full TTL on promotion", () => {
    kv.grant(7n, 3);
    kv.grant(8n, 5);
    now += 60_000;
    expect(lessor.expired()).toEqual([]);
    lessor.promote(kv.term);
    now += 2999;
    expect(lessor.expired()).toEqual([]);
    now += 1;
    expect(lessor.expired()).toEqual([7n]);
    now += 2000;
    expect(lessor.expired()).toEqual([8n]);
  });

  it("does nothing when it does not lead", () => {
    lessor.promote(kv.term);
    kv.grant(7n, 3);
    lessor.demote();
    kv.grant(8n, 3);
    now += 60_000;
    expect(lessor.expired()).toEqual([]);
    expect(codeThrown(() => lessor.renew(7n))).toBe("not-leader");
    expect(codeThrown(() => lessor.timeToLive(7n))).toBe("not-leader");
    expect(lessor.leading).toBe(false);
  });

  it("knows the leases of a restored state", async () => {
    const other = new DrivenStore();
    other.grant(5n, 3);
    lessor.promote(kv.term);
    kv.grant(7n, 3);
    await kv.store.restore(other.store.snapshot(), { index: 1, term: 1 });
    now += 3000;
    expect(lessor.expired()).toEqual([5n]);
  });

  it("reports expired leases oldest first, in bounded batches", () => {
    lessor.promote(kv.term);
    for (let id = 1n; id <= 1000n; id++) kv.grant(id, Number(1000n - id) + 3);
    now += 2_000_000;
    expect(lessor.expired(3)).toEqual([1000n, 999n, 998n]);
    expect(lessor.expired()).toHaveLength(100);
    expect(lessor.expired(5000)).toHaveLength(897);
  });

  it("forgets revoked leases, whenever they would have ended", () => {
    lessor.promote(kv.term);
    for (let round = 0; round < 3; round++) {
      for (let id = 1n; id <= 100n; id++) kv.grant(id, 1000 + Number((id * 37n) % 100n));
      for (let id = 1n; id <= 100n; id++)
        kv.revoke((id * 61n) % 100n === 0n ? 100n : (id * 61n) % 100n);
    }
    expect(lessor.nextCheckMs).toBe(Number.POSITIVE_INFINITY);
  });
});

describe("checkpoints", () => {
  const checkpoint = (remaining: number, term = kv.term): void => {
    kv.apply({ type: "lease-checkpoint", term, leases: [{ id: 7n, remaining }] });
  };

  it("record the remaining TTL of long leases only, after one interval", () => {
    lessor.promote(kv.term);
    kv.grant(7n, 600);
    kv.grant(8n, 200);
    expect([...lessor.checkpoints(300_000)]).toEqual([]);
    now += 300_000;
    expect([...lessor.checkpoints(300_000)]).toEqual([{ id: 7n, remaining: 300 }]);
  });

  it("set the remaining TTL for a new leader, also after a snapshot restore", async () => {
    kv.grant(7n, 600);
    checkpoint(300);
    await kv.store.restore(kv.store.snapshot(), { index: 9, term: 1 });
    lessor.promote(kv.term);
    expect(lessor.timeToLive(7n)).toEqual({ id: 7n, grantedTtl: 600, ttl: 300 });
    lessor.demote();
    checkpoint(0);
    lessor.promote(kv.term);
    expect(lessor.timeToLive(7n).ttl).toBe(600);
  });

  it("are ignored once cleared, even if the clearing is applied after the election", () => {
    kv.grant(7n, 600);
    checkpoint(1);
    lessor.promote(2);
    now += 2000;
    expect(lessor.expired()).toEqual([]);
    checkpoint(0);
    kv.term = 2;
    kv.apply({ type: "lease-revoke", id: 9n });
    expect(lessor.timeToLive(7n).ttl).toBe(600);
  });

  it("of a leader that was deposed do not count", () => {
    kv.grant(7n, 600);
    checkpoint(300, 99);
    lessor.promote(kv.term);
    expect(lessor.timeToLive(7n).ttl).toBe(600);
  });

  it("must be cleared after a renewal, unless a newer one was made meanwhile", () => {
    lessor.promote(kv.term);
    kv.grant(7n, 600);
    expect(lessor.checkpointOf(7n)).toBe(0);
    now += 300_000;
    expect([...lessor.checkpoints(300_000)]).toHaveLength(1);
    lessor.renew(7n);
    const first = lessor.checkpointOf(7n);
    expect(first).toBeGreaterThan(0);
    now += 300_000;
    expect([...lessor.checkpoints(300_000)]).toHaveLength(1);
    lessor.checkpointDropped(7n, first);
    expect(lessor.checkpointOf(7n)).toBeGreaterThan(first);
    lessor.checkpointDropped(7n, lessor.checkpointOf(7n));
    expect(lessor.checkpointOf(7n)).toBe(0);
  });
});

it("takes 100,000 leases: a grant, a renewal and an expiry each cost little", () => {
  lessor.promote(kv.term);
  const started = performance.now();
  for (let id = 1n; id <= 100_000n; id++) kv.grant(id, 3 + Number(id % 1000n));
  for (let id = 1n; id <= 100_000n; id++) lessor.renew(id);
  now += 2_000_000;
  let reported = 0;
  for (let due = lessor.expired(); due.length > 0; due = lessor.expired()) reported += due.length;
  expect(reported).toBe(100_000);
  // About 10 µs each where nothing else runs.
  expect(performance.now() - started).toBeLessThan(20_000);
});
