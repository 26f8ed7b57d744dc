import { Buffer } from "node:buffer";
import { freePorts } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { connect, type KeyValueClient, type RangePart } from "../src/client/index.js";
import { KvError, startStore, type WatchEvent } from "../src/index.js";
import { startCluster } from "./support/cluster.js";
import { hasEtcd, NO_ETCD, type RealEtcd, startRealEtcd } from "./support/etcd.js";
import { ownTimeOf, sleepOwnTime } from "./support/own-time.js";
import { startProxies, startProxy } from "./support/proxy.js";

const text = (value: Uint8Array): string => Buffer.from(value).toString();

test("with no server listening, a call fails by its deadline and names the endpoint", async () => {
  const [port] = await freePorts(1);
  await using client = connect({ endpoints: [`http://127.0.0.1:${port}`], timeoutMs: 300 });
  const failure = await client.put("a", "b").catch((error: unknown) => error);
  expect(KvError.is(failure) && failure.status).toBe("Unavailable");
  expect(String(failure)).toContain(`127.0.0.1:${port}`);
});

test("a closed client refuses calls and ends watches", async () => {
  const [port] = await freePorts(1);
  const client = connect({ endpoints: [`127.0.0.1:${port}`] });
  const watching = (async () => {
    for await (const _ of client.watch("a")) throw new Error("nothing can come");
  })();
  await client.close();
  await watching;
  await expect(client.get("a")).rejects.toMatchObject({ code: "cancelled" });
});

test("a watch that saw nothing for long goes on after a compaction and another connection", async () => {
  await using store = await startStore({ watchProgressMs: 50 });
  await using proxy = await startProxy(store.clientUrls[0]!);
  await using client = connect({ endpoints: [proxy.url] });
  const { revision: startRevision } = await client.put("quiet", "0");
  const seen = client.watch("quiet", { startRevision })[Symbol.asyncIterator]();
  expect((await seen.next()).value?.events).toHaveLength(1);
  const next = seen.next();
  for (let n = 0; n < 10; n++) await client.put("other", `${n}`);
  // It is told meanwhile how far the store is.
  await sleepOwnTime(500);
  const { revision } = await client.put("other", "last");
  await client.compact(revision - 1);
  proxy.cut();
  proxy.heal();
  await store.local.put("quiet", "1");
  const { value } = await next;
  expect(value?.events.map((event: WatchEvent) => text(event.kv.value))).toEqual(["1"]);
  await seen.return?.();
});

test("the parts of a range come from another member when the first one hangs", async () => {
  await using cluster = await startCluster(3);
  await using proxies = await startProxies(cluster.endpoints);
  await using client = connect({ endpoints: proxies.urls, timeoutMs: 5000 });
  await client.put("a", "1");
  for (const _ of proxies.urls) await client.get("a");
  proxies.all[0]?.block();
  for (const _ of proxies.urls) {
    const parts: RangePart[] = [];
    for await (const part of client.rangeStream("a")) parts.push(part);
    expect(parts.flatMap(({ kvs }) => kvs)).toHaveLength(1);
  }
  proxies.all[0]?.heal();
});

test("a member that hangs does not cost a short lease", async () => {
  await using cluster = await startCluster(3);
  await using proxies = await startProxies(cluster.endpoints);
  await using client = connect({ endpoints: proxies.urls });
  const { id } = await client.leaseGrant(3);
  // Each has answered, so that all are thought to be well.
  for (const _ of proxies.urls) await client.get("a");
  await client.leaseKeepAlive(id);
  let longestMs = 0;
  // Renewals stay with one member, which may be any.
  for (const proxy of proxies.all) {
    proxy.block();
    const took = await ownTimeOf(async () => expect(await client.leaseKeepAlive(id)).toBe(3));
    longestMs = Math.max(longestMs, took);
    proxy.heal();
  }
  expect(longestMs).toBeLessThan(1_500);
});

describe.skipIf(!hasEtcd)(`three members of Debian's etcd, one of which hangs${NO_ETCD}`, () => {
  let etcd: RealEtcd;
  let client: KeyValueClient;

  beforeAll(async () => {
    etcd = await startRealEtcd(3);
    client = connect({ endpoints: etcd.endpoints, timeoutMs: 3000 });
  });
  afterAll(async () => {
    await client.close();
    await etcd[Symbol.asyncDispose]();
  });

  test.each([0, 1, 2])(
    "stopping member %i holds up neither reads, writes nor watches",
    async (i) => {
      const { revision } = await client.put(`hang${i}/start`, "0");
      const abort = new AbortController();
      const seen: string[] = [];
      const watching = (async () => {
        const watch = client.watch(`hang${i}/`, {
          prefix: true,
          startRevision: revision + 1,
          signal: abort.signal,
        });
        for await (const { events } of watch) seen.push(...events.map(({ kv }) => text(kv.value)));
      })();
      etcd.processes[i]?.kill("SIGSTOP");
      try {
        const acknowledged: string[] = [];
        for (let n = 1; n <= 20; n++) {
          try {
            await client.put(`hang${i}/${n}`, `${n}`);
            acknowledged.push(`${n}`);
          } catch (error) {
            // Only a write that was under way when the server stopped, or its leader.
            if (!KvError.is(error) || error.status !== "Unavailable") throw error;
          }
          // Without a majority for a moment where another is held up, too.
          await expect.poll(() => client.get(`hang${i}/start`)).not.toBeNull();
        }
        expect(acknowledged.length).toBeGreaterThanOrEqual(15);
        await expect.poll(() => seen).toEqual(expect.arrayContaining(acknowledged));
        expect(new Set(seen).size).toBe(seen.length);
      } finally {
        etcd.processes[i]?.kill("SIGCONT");
        abort.abort();
        await watching;
      }
    },
  );
});
