// store-client.mjs write|list|delete TLS-JSON ENDPOINT…
// `write` puts new keys until standard input ends, and prints a JSON line for each acknowledged one.
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { connect } from "@flotilla/kv/client";

const PREFIX = "soak/";
const INTERVAL_MS = 200;
const WRITES_MAX = 50_000;

const [verb, tls, ...endpoints] = process.argv.slice(2);
const store = connect({ endpoints, tls: JSON.parse(tls), requireLeader: true });

if (verb === "write") {
  let isOpen = true;
  void text(process.stdin).then(() => {
    isOpen = false;
  });
  for (let id = 0; isOpen && id < WRITES_MAX; id++) {
    const sentAt = Date.now();
    await store.put(`${PREFIX}${id}`, `${id}`).then(
      () => console.log(JSON.stringify({ id: `${id}`, sentAt })),
      () => {},
    );
    await sleep(INTERVAL_MS);
  }
} else if (verb === "list") {
  const { kvs } = await store.range(PREFIX, { prefix: true });
  console.log(kvs.map(({ value }) => Buffer.from(value).toString()).join("\n"));
} else {
  await store.delete(`${PREFIX}${process.env["KEY"]}`);
}
await store[Symbol.asyncDispose]();
