import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { DiscoveryError } from "./errors.js";
import { register } from "./register.js";
import type { RegisterOptions } from "./register-options.js";
import { MemoryStore } from "./testing/index.js";

const KEY = "/skydns/local/flotilla/web/n1";
const web = { service: "web", id: "n1", host: "10.0.0.1", port: 80, ttlSeconds: 3 };

let store: MemoryStore;
beforeEach(() => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] });
  store = new MemoryStore();
});
afterEach(() => {
  vi.useRealTimers();
});

describe("register", () => {
  it("writes a SkyDNS record under a lease, and removes both on deregistration", async () => {
    const registration = await register(store, { ...web, text: "v2" });
    expect(registration.registered).toBe(true);
    expect(registration.key).toBe(KEY);
    expect(store.value(KEY)).toEqual({
      host: "10.0.0.1",
      port: 80,
      priority: 10,
      weight: 100,
      ttl: 3,
      text: "v2",
      protocol: "tcp",
    });
    await registration.deregister();
    expect(store.keys()).toEqual([]);
    expect(store.leases).toEqual([]);
    expect(registration.registered).toBe(false);
    await expect(registration.ready()).rejects.toThrow("was closed");
  });

  it("keeps endpoints that share a name separate", async () => {
    const same = { ...web, service: "n1.machines", targetStrip: 1 };
    await using _ = await register(store, { ...same, id: "a" });
    const other = await register(store, { ...same, id: "b" });
    await other.deregister();
    const key = "/skydns/local/flotilla/machines/n1/a";
    expect(store.keys()).toEqual([key]);
    expect(store.value(key)).toMatchObject({ targetstrip: 1 });
  });

  it("renews at a third of the TTL", async () => {
    await using _ = await register(store, web);
    await vi.advanceTimersByTimeAsync(10_000);
    expect(store.calls["leaseKeepAlive"]).toBe(10);
    expect(store.calls["leaseGrant"]).toBe(1);
    expect(store.calls["put"]).toBe(1);
  });

  it("registers again after losing the lease, and reports it", async () => {
    const onLost = vi.fn();
    const onRegistered = vi.fn();
    await using registration = await register(store, { ...web, onLost, onRegistered });
    store.expire(store.leases[0]!);
    expect(store.keys()).toEqual([]);
    await vi.advanceTimersByTimeAsync(1_200);
    expect(store.keys()).toEqual([KEY]);
    expect(registration.registered).toBe(true);
    expect(onLost).toHaveBeenCalledOnce();
    expect(onLost.mock.calls[0]?.[0]).toMatchObject({ code: "lease-lost" });
    expect(onRegistered).toHaveBeenCalledTimes(2);
  });

  it("writes a deleted key again, and reports the loss", async () => {
    const onLost = vi.fn();
    await using registration = await register(store, { ...web, ttlSeconds: 600, onLost });
    await store.delete(KEY);
    await vi.advanceTimersByTimeAsync(200);
    expect(store.keys()).toEqual([KEY]);
    expect(registration.registered).toBe(true);
    expect(onLost.mock.calls).toMatchObject([[{ code: "lease-lost" }]]);
  });

  it("yields to a newer registration with its ID, and returns when that ends", async () => {
    const onLost = vi.fn();
    await using older = await register(store, { ...web, onLost });
    const newer = await register(store, { ...web, port: 81 });
    await vi.advanceTimersByTimeAsync(10_000);
    await older.setConfig({ version: "1" });
    await vi.advanceTimersByTimeAsync(10_000);
    expect(store.calls["put"]).toBe(2);
    expect([older.registered, newer.registered]).toEqual([false, true]);
    expect(older.problem?.code).toBe("replaced");
    await newer.deregister();
    await vi.advanceTimersByTimeAsync(200);
    expect(store.value(KEY)).toMatchObject({ port: 80, config: { version: "1" } });
    expect([older.registered, older.problem]).toEqual([true, undefined]);
    expect(onLost).toHaveBeenCalledOnce();
  });

  it("notices a deletion that its watch missed", async () => {
    await using _ = await register(store, web);
    await vi.advanceTimersByTimeAsync(100);
    store.breakWatches();
    await store.delete(KEY);
    store.compact();
    await vi.advanceTimersByTimeAsync(500);
    expect(store.keys()).toEqual([KEY]);
  });

  it("ignores an ID that begins with its own, and reads nothing while idle", async () => {
    const onLost = vi.fn();
    await using _ = await register(store, { ...web, onLost });
    await (await register(store, { ...web, id: "n10" })).deregister();
    const { range } = store.calls;
    await vi.advanceTimersByTimeAsync(60_000);
    expect(onLost).not.toHaveBeenCalled();
    expect(store.calls["range"]).toBe(range);
  });

  it("silently survives an outage shorter than its TTL", async () => {
    const onLost = vi.fn();
    await using _ = await register(store, { ...web, onLost });
    await vi.advanceTimersByTimeAsync(900);
    store.available = false;
    await vi.advanceTimersByTimeAsync(1_500);
    store.available = true;
    await vi.advanceTimersByTimeAsync(3_000);
    expect(onLost).not.toHaveBeenCalled();
    expect(store.calls["leaseGrant"]).toBe(1);
  });

  it("survives a long outage, retrying at a bounded rate", async () => {
    const onLost = vi.fn();
    await using registration = await register(store, { ...web, onLost });
    const lease = store.leases[0]!;
    store.available = false;
    await vi.advanceTimersByTimeAsync(60_000);
    expect(onLost).toHaveBeenCalledOnce();
    expect(registration.registered).toBe(false);
    const tries = (store.calls["leaseKeepAlive"] ?? 0) + (store.calls["leaseGrant"] ?? 0);
    expect(tries).toBeGreaterThan(10);
    expect(tries).toBeLessThan(40);
    store.expire(lease);
    store.available = true;
    await vi.advanceTimersByTimeAsync(3_000);
    await registration.ready();
    expect(store.keys()).toEqual([KEY]);
  });

  it("starts while the store is unavailable, and registers later", async () => {
    store.available = false;
    await using registration = await register(store, web);
    expect(registration.registered).toBe(false);
    const ready = registration.ready();
    store.available = true;
    await vi.advanceTimersByTimeAsync(1_000);
    await ready;
    expect(store.keys()).toEqual([KEY]);
  });

  it("stops in bounded time if the store hangs", async () => {
    const registration = await register(store, web);
    store.hanging = true;
    await vi.advanceTimersByTimeAsync(1_000);
    const done = registration.deregister();
    await vi.advanceTimersByTimeAsync(5_000);
    await done;
    expect(registration.registered).toBe(false);
  });

  it("stops on abort, and tolerates listeners that throw", async () => {
    const controller = new AbortController();
    const onRegistered = (): void => {
      throw new Error("listener");
    };
    const { signal } = controller;
    const registration = await register(store, { ...web, onRegistered, signal });
    await registration.ready();
    controller.abort();
    await registration.deregister();
    expect(store.keys()).toEqual([]);
  });

  it("is in the store only while its check passes", async () => {
    let failure: string | undefined = "it starts";
    const check = async (): Promise<void> => {
      if (failure !== undefined) throw new Error(failure);
    };
    const onLost = vi.fn();
    await using registration = await register(store, { ...web, check, onLost });
    expect(store.keys()).toEqual([]);
    expect(registration.problem?.message).toContain(
      "waiting for its health check to pass: it starts",
    );
    failure = undefined;
    await vi.advanceTimersByTimeAsync(3_000);
    expect(store.keys()).toEqual([KEY]);
    expect(registration.problem).toBeUndefined();
    failure = "out of memory";
    await vi.advanceTimersByTimeAsync(1_000);
    expect(store.keys()).toEqual([]);
    expect(onLost.mock.calls).toMatchObject([[{ code: "unhealthy" }]]);
    failure = undefined;
    await vi.advanceTimersByTimeAsync(3_000);
    expect(store.keys()).toEqual([KEY]);
  });

  it("counts a check that hangs as failed", async () => {
    const registering = register(store, { ...web, check: () => new Promise(() => {}) });
    await vi.advanceTimersByTimeAsync(1_000);
    await using registration = await registering;
    expect(registration.problem?.message).toContain("no response within 1000 ms");
  });

  it("reports why it is unregistered, and rejects an invalid store immediately", async () => {
    store.available = false;
    await using registration = await register(store, web);
    expect(registration.problem).toMatchObject({ code: "store-unavailable" });
    const whole = { local: store } as unknown as MemoryStore;
    await expect(register(whole, web)).rejects.toThrow("has no range()");
  });

  it("derives a DNS label from any ID, and stores the original ID", async () => {
    const ids = ["web@1.service@0123abcd", "web-1.service@0123abcd", "N1"];
    const all = await Promise.all(ids.map((id) => register(store, { ...web, id })));
    const keys = store.keys();
    expect(new Set(keys).size).toBe(3);
    for (const key of keys) expect(key).toMatch(/\/web\/[a-z0-9][a-z0-9-]{1,62}$/);
    expect(keys.map((key) => (store.value(key) as { id: string }).id).sort()).toEqual(ids.sort());
    for (const each of all) await each.deregister();
  });

  it.each<[Partial<RegisterOptions>, RegExp]>([
    [{ service: "my service" }, /service "my service".*"my service" is not a DNS label/],
    [{ service: "../x" }, /is not a DNS label/],
    [{ domain: "a..b" }, /domain "a..b"/],
    [{ id: "" }, /needs an id/],
    [{ host: "a b" }, /host "a b"/],
    [{ host: "http://10.0.0.1:80" }, /without a scheme or port/],
    [{ port: 0 }, /port is 0, but must be an integer from 1 to 65535/],
    [{ port: 80.5 }, /port is 80.5/],
    [{ weight: -1 }, /weight is -1/],
    [{ targetStrip: 2 }, /targetStrip is 2/],
    [{ ttlSeconds: Number.NaN }, /ttlSeconds is NaN/],
    [{ text: "x".repeat(5_000) }, /text has more than 4096 bytes/],
  ])("refuses %o before anything is written", async (wrong, message) => {
    const error = await register(store, { ...web, ...wrong }).catch((reason: unknown) => reason);
    expect(DiscoveryError.is(error) && error.code).toBe("invalid-argument");
    expect((error as Error).message).toMatch(message);
    expect(store.calls).toEqual({});
  });
});

it.each([
  [false, false],
  [true, true],
  [undefined, true],
])("given a check that returns %s, sets registered to %s", async (result, registered) => {
  const endpoint = { service: "web", id: "a", host: "127.0.0.1", port: 80 };
  await using web = await register(new MemoryStore(), { ...endpoint, check: async () => result });
  expect(web.registered).toBe(registered);
});
