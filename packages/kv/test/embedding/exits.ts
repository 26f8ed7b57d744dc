// Run by embedding.integration.test.ts in a process of its own, which has to end by itself.
import { createConnection } from "node:net";
import { connect } from "../../src/client/index.js";
import { startCluster, startStore } from "../../src/index.js";
import { acquireLock } from "../../src/recipes/index.js";

/** Counts the URLs that accept connections. */
async function openOf(urls: readonly string[]): Promise<number> {
  const answers = urls.map(async (url) => {
    const { hostname, port } = new URL(url);
    const socket = createConnection({ host: hostname, port: Number(port) });
    return await new Promise<boolean>((resolve) => {
      socket.once("connect", () => resolve(true)).once("error", () => resolve(false));
    }).finally(() => socket.destroy());
  });
  return (await Promise.all(answers)).filter(Boolean).length;
}

const stores = await Promise.all([startStore(), startStore(), startStore({ clientTls: "auto" })]);
const cluster = await startCluster(3);
const clients = [...stores.slice(0, 2), cluster].map(({ clientUrls }) => {
  return connect({ endpoints: clientUrls });
});
for (const [i, kv] of clients.entries()) {
  await kv.put("number", String(i));
  const lock = await acquireLock(kv, "lock", { ttl: 5 });
  await lock.release();
}
// Never given up: that its client is closed is enough.
await acquireLock(clients[0]!, "kept", { ttl: 600 });
const watching = clients.map(async (kv) => {
  for await (const _ of kv.watch("", { prefix: true, startRevision: 1 })) break;
});
await Promise.all(watching);
const urls = [...stores, cluster].flatMap(({ clientUrls }) => clientUrls);
const before = await openOf(urls);
await Promise.all(clients.map((kv) => kv.close()));
await Promise.all([...stores, cluster].map((store) => store.stop()));
console.log(JSON.stringify({ before, after: await openOf(urls) }));
