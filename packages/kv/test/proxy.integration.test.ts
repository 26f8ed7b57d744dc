import { once } from "node:events";
import { connect as dial } from "node:net";
import { connect as dialTls } from "node:tls";
import { KeyValueClient } from "@flotilla/kv-client";
import { Caller } from "@flotilla/kv-client/internal";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { connect } from "../src/client/index.js";
import {
  type StoreMember,
  type StoreProxy,
  startProxy,
  startStore,
  type WatchBatch,
} from "../src/index.js";
import { acquireLock } from "../src/recipes/index.js";
import { etcdctl, hasEtcdctl, NO_ETCDCTL } from "./support/etcd.js";

let store: StoreMember;
let proxy: StoreProxy;
let kv: KeyValueClient;

beforeAll(async () => {
  store = await startStore();
  proxy = await startProxy({ endpoints: store.clientUrls });
  kv = connect({ endpoints: [proxy.url] });
});
afterAll(async () => {
  await kv.close();
  await proxy.stop();
  await store.stop();
});

async function metric(line: RegExp): Promise<number> {
  const text = await (await fetch(`${store.clientUrls[0]}/metrics`)).text();
  return Number(line.exec(text)?.[1] ?? 0);
}

/** Watches of the cluster's member that are open. */
async function watchers(): Promise<number> {
  return await metric(/^etcd_debugging_mvcc_watcher_total (\d+)$/m);
}

test("keys, transactions, leases, locks and errors go through", async () => {
  const lease = await kv.leaseGrant(60);
  await kv.put("a", "1", { lease: lease.id });
  expect(await kv.leaseKeepAlive(lease.id)).toBe(60);
  expect((await store.local.get("a"))?.lease).toBe(lease.id);
  await kv.leaseRevoke(lease.id);
  expect(await kv.get("a")).toBeNull();
  await expect(kv.leaseRevoke(lease.id)).rejects.toMatchObject({ code: "lease-not-found" });
  await using lock = await acquireLock(kv, "lock", { ttl: 10 });
  expect(lock.lost.aborted).toBe(false);
  expect((await kv.members()).members).toHaveLength(1);
});

test("tells the cluster's health and a member's metrics, on a port for that alone as well", async () => {
  const gone = "http://127.0.0.1:1";
  await using other = await startProxy({
    endpoints: [gone, ...store.clientUrls],
    metricsUrls: ["http://127.0.0.1:0"],
  });
  for (const url of [other.url, ...other.metricsUrls]) {
    for (const path of ["/health", "/proxy/health"]) {
      expect(await (await fetch(`${url}${path}`)).json()).toEqual({ health: "true" });
    }
    expect(await (await fetch(`${url}/metrics`)).text()).toContain("etcd_server_has_leader 1");
    const own = await (await fetch(`${url}/proxy/metrics`)).text();
    expect(own).toContain('grpc_server_started_total{grpc_method="Put"');
    expect(own).not.toContain("etcd_server_has_leader");
  }
  expect(await fetch(`${other.metricsUrls[0]}/v3/kv/range`)).toMatchObject({ status: 404 });
});

test("many watchers of one key share one watch, whenever they came and however they filter", async () => {
  const before = await watchers();
  const { revision } = await kv.put("w", "0");
  const ending = new AbortController();
  const { signal } = ending;
  const heard = new Set<number>();
  const seen = Array.from({ length: 20 }, async (_, i) => {
    const values: string[] = [];
    const start = i % 4 === 0 ? { startRevision: revision } : {};
    const filters = i % 4 === 1 ? { filters: ["no-delete" as const] } : {};
    for await (const { events } of kv.watch("w", { ...start, ...filters, signal })) {
      for (const { type, kv } of events)
        values.push(type === "put" ? `${Buffer.from(kv.value)}` : "-");
      if (values.includes("?")) heard.add(i);
      if (values.includes("end")) break;
    }
    return values.filter((value) => value !== "?").join("");
  });
  const expectAllNotified = async (): Promise<number> => {
    await kv.put("w", "?");
    return heard.size;
  };
  await expect.poll(expectAllNotified).toBe(seen.length);
  await kv.put("w", "1");
  await kv.delete("w");
  await expect.poll(watchers).toBe(before + 1);
  await kv.put("w", "end");
  const all = await Promise.all(seen);
  expect(all.filter((_, i) => i % 4 === 0)).toEqual(Array(5).fill("01-end"));
  expect(all.filter((_, i) => i % 4 === 1)).toEqual(Array(5).fill("1end"));
  expect(all.filter((_, i) => i % 4 > 1)).toEqual(Array(10).fill("1-end"));
  await expect.poll(watchers).toBe(before);
  ending.abort();
});

test("a watch that has had no events misses none when its proxy restarts", async () => {
  const first = await startProxy({ endpoints: store.clientUrls });
  const caller = new Caller([first.url], { timeoutMs: 5000, requireLeader: false });
  await using client = new KeyValueClient(caller);
  await store.local.put("r", "before");
  const watch = client.watch("r")[Symbol.asyncIterator]();
  const next = watch.next();
  // A watch first reports its creation, with the revision.
  await expect.poll(() => caller.endpoints.all[0]?.answeredAt).toBeGreaterThan(0);
  await first.stop();
  await store.local.put("r", "between");
  await using _ = await startProxy({ endpoints: store.clientUrls, listenUrl: first.url });
  const batch: WatchBatch = (await next).value;
  expect(batch.events.map(({ kv }) => `${Buffer.from(kv.value)}`)).toEqual(["between"]);
  await watch.return?.();
});

test("a watch of what is compacted ends as the cluster's does", async () => {
  const { revision } = await kv.put("c", "1");
  await kv.compact(revision);
  const watch = kv.watch("c", { startRevision: 2 })[Symbol.asyncIterator]();
  await expect(watch.next()).rejects.toMatchObject({
    code: "compacted",
    compactRevision: revision,
  });
});

test("a namespace is all that its clients see", async () => {
  await using mine = await startProxy({ endpoints: store.clientUrls, namespace: "mine/" });
  await using inner = connect({ endpoints: [mine.url] });
  const { revision: startRevision } = await store.local.put("other", "x");
  const watch = inner.watch("", { prefix: true, startRevision })[Symbol.asyncIterator]();
  await inner.put("a", "1");
  expect((await store.local.get("mine/a"))?.value).toEqual(new Uint8Array(Buffer.from("1")));
  const { kvs } = await inner.range("", { prefix: true });
  expect(kvs.map(({ key }) => `${Buffer.from(key)}`)).toEqual(["a"]);
  const batch: WatchBatch = (await watch.next()).value;
  expect(batch.events.map(({ kv }) => `${Buffer.from(kv.key)}`)).toEqual(["a"]);
  await watch.return?.();
});

test("limits of prefixes go through, but not out of a namespace", async () => {
  await kv.limits.set("limited/", { keys: 1 });
  expect(await store.limits.list()).toMatchObject([{ limits: { keys: 1 } }]);
  expect(await kv.limits.list()).toMatchObject([{ limits: { keys: 1 } }]);
  await using mine = await startProxy({ endpoints: store.clientUrls, namespace: "mine/" });
  await using inner = connect({ endpoints: [mine.url] });
  await expect(inner.limits.remove("limited/")).rejects.toThrow("unknown service limitspb.Limits");
  await kv.limits.remove("limited/");
  expect(await store.limits.list()).toEqual([]);
});

test("each proxy registers itself and appears in the member list", async () => {
  const resolver = { prefix: "proxies", ttlSeconds: 10 };
  const start = (port: number) =>
    startProxy({
      endpoints: store.clientUrls,
      advertiseClientUrl: `10.0.0.${port}:23790`,
      resolver,
    });
  await using one = await start(1);
  await using _ = await start(2);
  await using client = connect({ endpoints: [one.url] });
  const urls = async () => (await client.members()).members.flatMap(({ clientUrls }) => clientUrls);
  await expect.poll(urls).toEqual(["10.0.0.1:23790", "10.0.0.2:23790"]);
});

describe.runIf(hasEtcdctl)(`etcdctl${NO_ETCDCTL}`, () => {
  test("works through it, with authentication in its user's name", async () => {
    // Others would be refused, too, where this fails half way.
    await using store = await startStore();
    await using proxy = await startProxy({ endpoints: store.clientUrls });
    await using kv = connect({ endpoints: [proxy.url] });
    const ctl = (...args: string[]): Promise<string> => etcdctl([proxy.url], ...args);
    await ctl("user", "add", "root:secret");
    await ctl("user", "grant-role", "root", "root");
    await ctl("auth", "enable");
    await expect(ctl("put", "x", "1")).rejects.toThrow("user name is empty");
    expect(await ctl("put", "x", "1", "--user=root:secret")).toBe("OK\n");
    const refused = kv.watch("x")[Symbol.asyncIterator]();
    await expect(refused.next()).rejects.toMatchObject({ code: "user-empty" });
  });
});

test("its self-signed certificate is valid for selfSignedYears", async () => {
  await using other = await startProxy({
    endpoints: store.clientUrls,
    listenTls: "auto",
    selfSignedYears: 7,
  });
  const { hostname, port } = new URL(other.url);
  const socket = dialTls({ host: hostname, port: Number(port), rejectUnauthorized: false });
  await once(socket, "secureConnect");
  const years =
    new Date(socket.getPeerCertificate().valid_to).getFullYear() - new Date().getFullYear();
  socket.destroy();
  expect(years).toBeGreaterThanOrEqual(6);
});

test("a client that answers no ping is cut off", async () => {
  await using other = await startProxy({
    endpoints: store.clientUrls,
    clientKeepAlive: { intervalMs: 50, timeoutMs: 50 },
  });
  const { hostname, port } = new URL(other.url);
  const socket = dial(Number(port), hostname);
  // The preface and empty settings, and then not a word.
  socket.write(Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\u0004\0\0\0\0\0", "latin1"));
  socket.resume();
  await once(socket, "close");
});

test("with an interval it goes to the members that the cluster has", async () => {
  const front = await startProxy({ endpoints: store.clientUrls });
  await using other = await startProxy({ endpoints: [front.url], syncMembersMs: 20 });
  await using client = connect({ endpoints: [other.url] });
  const asked = (): Promise<number> =>
    metric(/^grpc_server_handled_total\{.*"MemberList".*\} (\d+)$/m);
  const before = await asked();
  await expect.poll(asked).toBeGreaterThan(before + 3);
  await front.stop();
  await client.put("synced", "2");
});
