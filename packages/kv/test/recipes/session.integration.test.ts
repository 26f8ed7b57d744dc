import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { KvError, type StoreMember, startStore } from "../../src/index.js";
import { openSession } from "../../src/recipes/index.js";
import { orderOfLoss } from "../support/order-of-loss.js";
import { portOf } from "./port-of.js";

let store: StoreMember;
beforeAll(async () => {
  store = await startStore();
});
afterAll(async () => {
  await store.stop();
});

const aborted = (signal: AbortSignal): Promise<unknown> =>
  new Promise((resolve) => {
    if (signal.aborted) resolve(signal.reason);
    else signal.addEventListener("abort", () => resolve(signal.reason), { once: true });
  });

describe("a session", () => {
  test("keeps its keys beyond the TTL, and takes them along when it is closed", async () => {
    const session = await openSession(store.local, { ttl: 4 });
    await store.local.put("kept", "1", { lease: session.lease });
    await sleep(5_000);
    expect(session.lost.aborted).toBe(false);
    expect(await store.local.get("kept")).not.toBeNull();
    await session.close();
    expect(await store.local.get("kept")).toBeNull();
    expect(session.lost.aborted).toBe(false);
  });

  test("detects a revoked lease at the next renewal", async () => {
    await using session = await openSession(store.local, { ttl: 2 });
    await store.local.leaseRevoke(session.lease);
    const reason = await aborted(session.lost);
    expect(KvError.is(reason) && reason.code).toBe("lease-not-found");
  });

  test("reports its loss before the lease expires if renewals fail", async () => {
    let renewals = 0;
    const kv = {
      ...portOf(store),
      leaseKeepAlive: async () => {
        renewals++;
        throw new KvError("unavailable", "cut off");
      },
    };
    await using session = await openSession(kv, { ttl: 4 });
    const { revision } = await store.local.put("cut-off", "1", { lease: session.lease });
    const order = await orderOfLoss(session, store.local, "cut-off", revision);
    expect(order).toEqual(["lost", "ended"]);
    expect(renewals).toBeGreaterThan(1);
  });

  test("with a TTL above the timer limit is not lost immediately", async () => {
    await using session = await openSession(store.local, { ttl: 30 * 86_400 });
    await sleep(50);
    expect(session.lost.aborted).toBe(false);
  });

  test("rejects if the lease cannot be granted", async () => {
    const kv = {
      ...portOf(store),
      leaseGrant: async () => {
        throw new KvError("no-leader");
      },
    };
    await expect(openSession(kv)).rejects.toThrow("no leader");
  });
});
