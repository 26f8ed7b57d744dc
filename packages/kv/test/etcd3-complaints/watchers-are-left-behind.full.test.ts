import { expect, test } from "vitest";
import { connect } from "../../src/client/index.js";
import { startStore } from "../../src/index.js";

/** Watchers that were cancelled stayed on the server and in the client, and `close` waited for them. */
test("watches that end leave nothing on the server, and closing ends those that go on", async () => {
  await using store = await startStore();
  const kv = connect({ endpoints: store.clientUrls });
  const watchers = async (): Promise<number> => {
    const metrics = await (await fetch(`${store.clientUrls[0]}/metrics`)).text();
    return Number(/^etcd_debugging_mvcc_watcher_total (\d+)/m.exec(metrics)?.[1]);
  };
  const { revision } = await kv.put("a", "1");
  for (let i = 0; i < 200; i++) {
    for await (const _ of kv.watch("a", { startRevision: revision })) break;
  }
  await expect.poll(watchers).toBe(0);

  const abort = new AbortController();
  const running = Array.from({ length: 20 }, async (_, i) => {
    const options = { startRevision: revision + 1, ...(i < 10 ? { signal: abort.signal } : {}) };
    for await (const _ of kv.watch("a", options)) throw new Error("nothing is put");
  });
  await expect.poll(watchers).toBe(20);
  abort.abort();
  await Promise.all(running.slice(0, 10));
  await expect.poll(watchers).toBe(10);
  await kv.close();
  await Promise.all(running);
  await expect.poll(watchers).toBe(0);
});
