import { Resolver } from "node:dns/promises";
import { expect, it } from "vitest";
import { readConfig, register, startDnsServer, watchConfig } from "./index.js";
import { MemoryStore } from "./testing/index.js";

const db = { service: "db", host: "10.0.0.1", port: 5432, ttlSeconds: 1 };

it("yields a service's configuration once for each change", async () => {
  const store = new MemoryStore();
  const watch = watchConfig(store, "db")[Symbol.asyncIterator]();
  const next = async () => (await watch.next()).value;
  expect(await next()).toBeUndefined();
  await using primary = await register(store, { ...db, id: "z", config: { url: "one" } });
  expect(await next()).toEqual({ url: "one" });
  await using _standby = await register(store, {
    ...db,
    id: "a",
    priority: 20,
    config: { url: "standby", role: "replica" },
  });
  const changed = next();
  await primary.setConfig({ url: "two" });
  expect(await changed).toEqual({ url: "two" });
  await primary.deregister();
  expect(await next()).toEqual({ url: "standby", role: "replica" });
  await watch.return();
});

it("stores a change that the store missed with a later renewal", async () => {
  const store = new MemoryStore();
  await using entry = await register(store, { ...db, id: "a", config: { url: "one" } });
  store.available = false;
  await expect(entry.setConfig({ url: "two" })).rejects.toMatchObject({
    code: "store-unavailable",
  });
  store.available = true;
  await expect.poll(() => readConfig(store, "db"), { timeout: 30_000 }).toEqual({ url: "two" });
});

it("serves the configuration as TXT records", async () => {
  const store = new MemoryStore();
  const url = `postgres://${"x".repeat(300)}`;
  await using _entry = await register(store, { ...db, id: "a", config: { url, user: "app" } });
  await using dns = await startDnsServer(store);
  const resolver = new Resolver();
  resolver.setServers([`127.0.0.1:${dns.port}`]);
  const records = await resolver.resolveTxt("db.flotilla.internal");
  expect(records.map((parts) => parts.join("")).sort()).toEqual([`url=${url}`, "user=app"]);
});

it.each([{ "a=b": "" }, { a: 1 }, { a: "x".repeat(4_096) }])(
  "refuses bad config %#",
  async (config) => {
    const store = new MemoryStore();
    await expect(register(store, { ...db, id: "a", config })).rejects.toMatchObject({
      code: "invalid-argument",
    });
    expect(store.keys()).toEqual([]);
  },
);
