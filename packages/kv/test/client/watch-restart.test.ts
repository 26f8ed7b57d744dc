import { setTimeout as sleep } from "node:timers/promises";
import { KeyValueClient } from "@flotilla/kv-client";
import { Caller } from "@flotilla/kv-client/internal";
import { freePorts } from "@flotilla/test-support";
import { expect, test } from "vitest";
import { connect } from "../../src/client/index.js";
import { startProxy as startKvProxy, startStore } from "../../src/index.js";
import { startProxy } from "../support/proxy.js";

test.each([
  // Its cluster's ID is made of the member's URLs.
  { id: "the same", peerPorts: 1 },
  { id: "another", peerPorts: 2 },
])("a watch ends when the store was recreated, under $id ID", async ({ peerPorts }) => {
  const [port, ...peers] = await freePorts(1 + peerPorts);
  const start = (peer: number | undefined) => {
    const peerUrls = [`http://127.0.0.1:${peer}`];
    return startStore({
      name: "a",
      listenClientUrls: [`http://127.0.0.1:${port}`],
      listenPeerUrls: peerUrls,
      initialCluster: { a: peerUrls },
    });
  };
  const first = await start(peers[0]);
  await using kv = connect({ endpoints: first.clientUrls });
  const { revision } = await kv.put("a", "1");
  const iterator = kv.watch("a", { startRevision: revision })[Symbol.asyncIterator]();
  await iterator.next();
  const next = iterator.next();
  const ended = expect(next).rejects.toMatchObject({
    code: "compacted",
    message: expect.stringContaining("was reset or restored"),
    compactRevision: 1,
  });
  await first.stop();
  await using second = await start(peers.at(-1));
  // Where the ID tells it, it does not matter how far the store has come.
  if (peerPorts > 1) for (let n = 0; n < 5; n++) await second.local.put("b", `${n}`);
  await ended;
});

test("a watch resumes at a proxy that reports an older revision of the same store", async () => {
  await using store = await startStore();
  // It does not know how far the cluster is when a watch resumes.
  await using behind = await startKvProxy({ endpoints: store.clientUrls });
  await using network = await startProxy(behind.url);
  const caller = new Caller([network.url], { timeoutMs: 5000, requireLeader: false });
  await using kv = new KeyValueClient(caller);
  const iterator = kv.watch("a")[Symbol.asyncIterator]();
  const first = iterator.next();
  // A watch first reports its creation.
  await expect.poll(() => caller.endpoints.all[0]?.answeredAt).toBeGreaterThan(0);
  await kv.put("a", "1");
  expect((await first).value?.events).toHaveLength(1);
  const next = iterator.next();
  network.cut();
  network.heal();
  await sleep(500);
  const { revision } = await kv.put("a", "2");
  expect(await next).toMatchObject({ value: { revision } });
  await iterator.return?.();
});

test("a revision of the future is waited for, also over another connection", async () => {
  await using store = await startStore();
  await using network = await startProxy(store.clientUrls[0]!);
  await using kv = connect({ endpoints: [network.url] });
  const { revision } = await kv.put("a", "0");
  const iterator = kv.watch("a", { startRevision: revision + 3 })[Symbol.asyncIterator]();
  const next = iterator.next();
  await sleep(200);
  network.cut();
  network.heal();
  await sleep(500);
  for (let n = 1; n <= 3; n++) await kv.put("a", `${n}`);
  expect((await next).value?.revision).toBe(revision + 3);
  await iterator.return?.();
});
