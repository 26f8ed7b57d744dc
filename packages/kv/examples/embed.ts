import { startStore, textOf } from "@flotilla/kv";

const store = await startStore(); // in memory, on free loopback ports
await store.local.put("greeting", "ahoy");

for await (const { events } of store.local.watch("greeting", { startRevision: 1 })) {
  console.log(events.map(({ kv }) => textOf(kv))); // [ 'ahoy' ]
  break;
}

console.log(`etcdctl --endpoints=${new URL(store.clientUrls[0] ?? "").host} get greeting`);
await store.stop();
