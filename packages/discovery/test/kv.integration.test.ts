import type { SrvRecord } from "node:dns";
import { Resolver } from "node:dns/promises";
import { type StoreMember, startStore } from "@flotilla/kv";
import { afterAll, beforeAll, expect, it } from "vitest";
import {
  readConfig,
  register,
  resolve,
  type ServiceSnapshot,
  startDnsServer,
  watchService,
} from "../src/index.js";

/** The store interface, implemented by the real store. */
let member: StoreMember;
beforeAll(async () => {
  member = await startStore();
});
afterAll(() => member.stop());

it("registers, watches and resolves on a real store", async () => {
  const controller = new AbortController();
  const { signal } = controller;
  const seen = watchService(member.local, "api", { signal })[Symbol.asyncIterator]();
  /** Waits for a snapshot with `count` endpoints. A slow store can yield extra snapshots. */
  const until = async (count: number): Promise<ServiceSnapshot["endpoints"]> => {
    for (;;) {
      const { value, done } = await seen.next();
      if (done === true) throw new Error("the watch has ended");
      if (value.endpoints.length === count) return value.endpoints;
    }
  };
  await until(0);
  const api = await register(member.local, {
    service: "api",
    id: "one@1",
    host: "127.0.0.1",
    port: 9_000,
    ttlSeconds: 60,
  });
  expect(await until(1)).toMatchObject([{ id: "one@1", port: 9_000 }]);
  expect(await resolve(member.local, "api")).toMatchObject([{ id: "one@1" }]);
  await api.deregister();
  await until(0);
  expect(await resolve(member.local, "api")).toEqual([]);
  controller.abort();
});

it("gives a service only its own endpoints and settings", async () => {
  const store = member.local;
  const add = (service: string, id: string) =>
    register(store, {
      service,
      id,
      host: "127.0.0.1",
      port: 80,
      ttlSeconds: 60,
      config: { service },
    });
  await using _staging = await add("staging.shop", "a");
  await using _own = await add("shop", "z");
  expect(await resolve(store, "shop")).toMatchObject([{ id: "z" }]);
  expect(await resolve(store, "staging.shop")).toMatchObject([{ id: "a" }]);
  expect(await readConfig(store, "shop")).toEqual({ service: "shop" });
  for await (const { endpoints } of watchService(store, "shop")) {
    expect(endpoints).toMatchObject([{ id: "z" }]);
    break;
  }
});

it("does not show a caller's change of a snapshot in the next one", async () => {
  const endpoint = { service: "mail", host: "127.0.0.1", port: 25, ttlSeconds: 60 };
  await using _a = await register(member.local, { ...endpoint, id: "a", config: { tls: "on" } });
  const seen = watchService(member.local, "mail")[Symbol.asyncIterator]();
  (await seen.next()).value.endpoints[0].config.tls = "off";
  await using _b = await register(member.local, { ...endpoint, id: "b" });
  expect((await seen.next()).value.endpoints[0].config).toEqual({ tls: "on" });
  await seen.return();
});

it("registers again after its lease is revoked", async () => {
  const lost: string[] = [];
  await using db = await register(member.local, {
    service: "db",
    id: "a",
    host: "127.0.0.1",
    port: 5_432,
    ttlSeconds: 2,
    onLost: ({ code }) => lost.push(code),
  });
  const pair = await member.local.get(db.key);
  await member.local.leaseRevoke(pair!.lease);
  await expect.poll(() => lost).toContain("lease-lost");
  await expect.poll(() => resolve(member.local, "db")).toHaveLength(1);
});

it("serves registered endpoints over DNS to Node's resolver", async () => {
  await using dns = await startDnsServer(member.local);
  const resolver = new Resolver();
  resolver.setServers([`127.0.0.1:${dns.port}`]);
  const shared = { service: "site", host: "127.0.0.1", ttlSeconds: 60 };
  await using _a = await register(member.local, { ...shared, id: "a", port: 8_001 });
  await using _b = await register(member.local, { ...shared, id: "b@2", port: 8_002, weight: 300 });
  const found = (): Promise<SrvRecord[]> => resolver.resolveSrv("site.flotilla.local");
  await expect.poll(async () => (await found().catch(() => [])).length).toBe(2);
  expect((await found()).map(({ port, weight }) => [port, weight]).sort()).toEqual([
    [8_001, 25],
    [8_002, 75],
  ]);
  const [first] = await found();
  expect(await resolver.resolve4(first!.name, { ttl: true })).toEqual([
    { address: "127.0.0.1", ttl: 60 },
  ]);
});
