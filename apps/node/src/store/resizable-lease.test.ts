import { expect, it, vi } from "vitest";
import { ResizableLease } from "./resizable-lease.js";

const { signal } = new AbortController();

/** A lease that began to shrink from 48 s to 24 s half a minute ago, and was just renewed. */
async function shrinkingLease() {
  let now = 0;
  const store = { leaseKeepAlive: vi.fn() };
  const grant = (ttlSeconds) => ({
    id: BigInt(ttlSeconds),
    ttlSeconds,
    expiresAt: now + ttlSeconds * 1_000,
  });
  const lease = new ResizableLease({ store, grant, now: () => now }, grant(48));

  await lease.resize(24, signal);
  for (now of [12_000, 30_000]) await lease.renew({});
  expect([lease.ttlSeconds, lease.validMs]).toEqual([24, 24_000]);
  return { lease, store };
}

it("regains its validity together with its TTL if a shrink is cancelled", async () => {
  const { lease } = await shrinkingLease();
  await lease.resize(48, signal);
  expect([lease.ttlSeconds, lease.validMs]).toEqual([48, 48_000]);
});

it("regains both if a failed renewal ends the shrink", async () => {
  const { lease, store } = await shrinkingLease();
  store.leaseKeepAlive.mockRejectedValue(new Error("lost"));
  await expect(lease.renew({})).rejects.toThrow("lost");
  expect([lease.ttlSeconds, lease.validMs]).toEqual([48, 48_000]);
});
