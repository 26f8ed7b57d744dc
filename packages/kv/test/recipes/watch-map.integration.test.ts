import { freePorts, waitFor } from "@flotilla/test-support";
import { expect, onTestFinished, test } from "vitest";
import { connect, type KeyValue, textOf, withPrefix } from "../../src/client/index.js";
import { startStore } from "../../src/index.js";
import { put, remove, transaction, watchMap } from "../../src/recipes/index.js";
import { startCluster } from "../support/cluster.js";
import { hasEtcd, startRealEtcd } from "../support/etcd.js";
import { startProxy } from "../support/proxy.js";

const plain = (map) => Object.fromEntries([...map].map(([key, pair]) => [key, textOf(pair)]));

/** Follows `app/` until the test ends. */
function follow(kv: KeyValue) {
  const stop = new AbortController();
  const maps = [];
  const retries: string[] = [];
  const onRetry = (error) => retries.push(error.code);
  const ended = (async () => {
    for await (const map of watchMap(kv, "app/", { signal: stop.signal, onRetry })) maps.push(map);
  })();
  // A test's store stops before this loop does.
  ended.catch(() => {});
  onTestFinished(() => stop.abort());
  const reaches = (wanted) =>
    expect.poll(() => maps.map(plain).at(-1), { timeout: 30_000, interval: 10 }).toEqual(wanted);
  return { maps, retries, ended, reaches, stop };
}

test("yields whole revisions of the prefix, as copies", async () => {
  await using store = await startStore();
  await using kv = connect({ endpoints: store.clientUrls });
  await kv.put("apple", "outside");
  const { maps, reaches } = follow(kv);
  await reaches({});
  await kv.put("app/a", "1");
  await reaches({ a: "1" });
  await transaction(kv).do(remove("app/a"), put("app/ü/b", "2"), put("app/c", "3")).commit();
  await reaches({ "ü/b": "2", c: "3" });
  expect(maps.map(plain)).toEqual([{}, { a: "1" }, { "ü/b": "2", c: "3" }]);
});

test("loses no write that is made while it reads several pages", async () => {
  await using store = await startStore();
  const kv = store.local;
  await Promise.all(Array.from({ length: 1_500 }, (_, n) => kv.put(`app/${n}`, "old")));
  let writes = 0;
  const busy = Object.assign(withPrefix(kv, "app"), {
    async range(key, options) {
      const page = await withPrefix(kv, "app").range(key, options);
      await kv.put(`app/${writes++}`, "new");
      return page;
    },
  });
  for await (const map of watchMap(busy, "/")) {
    expect(map.size).toBe(1_500);
    if (Object.values(plain(map)).filter((value) => value === "new").length === writes) break;
  }
  expect(writes).toBeGreaterThan(1);
});

test("a slow consumer gets only the newest map", async () => {
  await using store = await startStore();
  const maps = watchMap(store.local, "app/");
  await maps.next();
  const other = follow(store.local);
  for (let n = 1; n <= 50; n++) await store.local.put("app/a", `${n}`);
  await other.reaches({ a: "50" });
  expect(plain((await maps.next()).value)).toEqual({ a: "50" });
  await maps.return();
});

test.for(["this store", "etcd"])("recovers from a compaction of %s", async (kind, { skip }) => {
  if (kind === "etcd" && !hasEtcd) skip("Debian's etcd-server is not installed");
  await using store = kind === "etcd" ? await startRealEtcd() : await startStore();
  const endpoints = "endpoints" in store ? store.endpoints : store.clientUrls;
  await using direct = connect({ endpoints });
  await using network = await startProxy(endpoints[0]);
  await using kv = connect({ endpoints: [network.url] });
  await direct.put("app/gone", "1");
  const { reaches, retries } = follow(kv);
  await reaches({ gone: "1" });

  network.cut();
  await direct.delete("app/gone");
  await direct.put("app/new", "1");
  await direct.compact((await direct.put("app/new", "2")).revision);
  network.heal();
  await reaches({ new: "2" });
  expect(retries).toContain("compacted");
  await direct.put("app/later", "3");
  await reaches({ new: "2", later: "3" });
});

test("forgets the keys of a store that was replaced by one with a later revision", async () => {
  const [port, peer] = await freePorts(2);
  const peerUrls = [`http://127.0.0.1:${peer}`];
  const options = {
    name: "a",
    listenClientUrls: [`http://127.0.0.1:${port}`],
    listenPeerUrls: peerUrls,
    initialCluster: { a: peerUrls },
  };
  await using first = await startStore(options);
  await using network = await startProxy(first.clientUrls[0]);
  await using kv = connect({ endpoints: [network.url] });
  const { reaches } = follow(kv);
  await reaches({});
  await kv.put("app/old", "1");
  await reaches({ old: "1" });

  network.cut();
  await first.stop();
  await using second = await startStore(options);
  for (let n = 1; n <= 5; n++) await second.local.put("app/new", `${n}`);
  network.heal();
  await reaches({ new: "5" });
});

test("continues when each member in turn is lost", async () => {
  await using cluster = await startCluster(3);
  await using kv = connect({ endpoints: cluster.endpoints });
  const { reaches, retries } = follow(kv);
  await reaches({});
  for (const at of [0, 1, 2]) {
    await cluster.members[at].stop();
    await waitFor("a write", () => kv.put("app/lost", `${at}`));
    await reaches({ lost: `${at}` });
    await (await cluster.restart(at)).ready();
  }
  expect(retries).not.toEqual([]);
});

test("waits for a store that is unreachable at first", async () => {
  await using store = await startStore();
  await store.local.put("app/a", "1");
  await using network = await startProxy(store.clientUrls[0]);
  network.cut();
  await using kv = connect({ endpoints: [network.url], timeoutMs: 1_000 });
  const { reaches, retries } = follow(kv);
  await waitFor("a failed attempt", () => retries.length > 0);
  network.heal();
  await reaches({ a: "1" });
});

test("retries with growing pauses, even if each read succeeds and only its watch fails", async () => {
  await using store = await startStore();
  await using kv = connect({ endpoints: store.clientUrls });
  await kv.put("app/a", "1");
  await kv.compact((await kv.put("app/a", "2")).revision);
  const watch = kv.watch.bind(kv);
  kv.watch = (key, options) => watch(key, { ...options, startRevision: 1 });
  const began = performance.now();
  const { retries } = follow(kv);
  await waitFor("four attempts", () => retries.length >= 4, { intervalMs: 5 });
  expect(performance.now() - began).toBeGreaterThan(100 + 200 + 400);
});

test("ends on an abort and with its client, and fails with its embedded store", async () => {
  await using store = await startStore();
  await using kv = connect({ endpoints: store.clientUrls });
  const [aborted, closed, stopped] = [follow(kv), follow(kv), follow(store.local)];
  for (const { reaches } of [aborted, closed, stopped]) await reaches({});
  aborted.stop.abort();
  await aborted.ended;
  await kv.close();
  await closed.ended;
  const failed = expect(stopped.ended).rejects.toMatchObject({ code: "stopped" });
  await store.stop();
  await failed;
  expect([...aborted.retries, ...closed.retries]).toEqual([]);
});

test("closes its watch when the loop exits", async () => {
  await using store = await startStore();
  await using kv = connect({ endpoints: store.clientUrls });
  const signals: AbortSignal[] = [];
  const watch = kv.watch.bind(kv);
  kv.watch = (key, options) => {
    signals.push(options.signal);
    return watch(key, options);
  };
  for await (const _ of watchMap(kv, "app/")) {
    await waitFor("the watch", () => signals[0]);
    break;
  }
  expect(signals[0].aborted).toBe(true);
});

test("throws what a retry cannot fix", async () => {
  await using store = await startStore({ bcryptCost: 4 });
  await using kv = connect({ endpoints: store.clientUrls });
  await kv.auth.addUser("root", "secret");
  await kv.auth.grantRole("root", "root");
  await kv.auth.enable();
  await expect(watchMap(kv, "app/").next()).rejects.toMatchObject({ code: "user-empty" });
});
