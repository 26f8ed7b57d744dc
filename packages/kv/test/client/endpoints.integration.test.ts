import { setTimeout as sleep } from "node:timers/promises";
import { KeyValueClient } from "@flotilla/kv-client";
import { Caller, type Endpoint, Endpoints } from "@flotilla/kv-client/internal";
import { expect, test } from "vitest";
import { startStore } from "../../src/index.js";
import { startProxies } from "../support/proxy.js";

const OPTIONS = { timeoutMs: 5000, requireLeader: false };

test("a write that waits for a liveness probe uses endpoints that were set meanwhile", async () => {
  await using store = await startStore();
  const [url] = store.clientUrls as [string];
  await using proxies = await startProxies([url, url]);
  const caller = new Caller(proxies.urls, OPTIONS);
  await using kv = new KeyValueClient(caller);
  for (const _ of proxies.urls) await kv.get("a");
  // So long ago that a write asks first.
  await sleep(600);
  for (const proxy of proxies.all) proxy.block();
  const put = kv.put("a", "1");
  await sleep(50);
  caller.endpoints.replace([url]);
  for (const proxy of proxies.all) proxy.heal();
  expect((await put).revision).toBe(2);
});

test("a write that waits for a connection uses endpoints that were set meanwhile", async () => {
  await using store = await startStore();
  const [url] = store.clientUrls as [string];
  await using proxies = await startProxies([url]);
  proxies.all[0]?.block();
  const caller = new Caller(proxies.urls, OPTIONS);
  await using kv = new KeyValueClient(caller);
  const put = kv.put("a", "1");
  await sleep(50);
  caller.endpoints.replace([url]);
  expect((await put).revision).toBe(2);
});

test("a failed endpoint gets no calls until it answers a probe", async () => {
  await using store = await startStore();
  const [url] = store.clientUrls as [string];
  await using proxies = await startProxies([url, url]);
  const caller = new Caller(proxies.urls, OPTIONS);
  await using kv = new KeyValueClient(caller);
  for (const _ of proxies.urls) await kv.get("a");
  const lost = caller.endpoints.all[0] as Endpoint;
  proxies.all[0]?.block();
  caller.endpoints.failed(lost);
  // Passed over for 0.5 and 1 s, and asked in between.
  while (lost.ejectMs < 4000) {
    expect(caller.next()).not.toBe(lost);
    await sleep(10);
  }
  proxies.all[0]?.heal();
  await expect.poll(() => caller.next()).toBe(lost);
});

test("concurrent failures eject an endpoint for no longer than a single failure", () => {
  const endpoints = new Endpoints(["127.0.0.1:1", "127.0.0.1:2"]);
  const [first, second] = endpoints.all as [Endpoint, Endpoint];
  for (let i = 0; i < 10; i++) endpoints.failed(first);
  expect(first.ejectMs).toBe(1000);
  expect(endpoints.next(new Set())).toBe(second);
  endpoints.close();
});
