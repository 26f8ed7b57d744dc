import { expect, test } from "vitest";
import { startStore } from "../src/index.js";

test("changing a returned value does not change the store", async () => {
  await using store = await startStore();
  const kv = store.local;
  const { revision } = await kv.put("key", "first");
  const { prevKv } = await kv.put("key", "second", { prevKv: true });
  const { responses } = await kv.txn({
    compare: [],
    success: [{ type: "range", request: { key: Buffer.from("key") } }],
  });
  const pairs = [prevKv, await kv.get("key"), ...responses[0].result.kvs];
  pairs.push(...(await kv.delete("key", { prevKv: true })).prevKvs);
  for await (const { events } of kv.watch("key", { startRevision: revision, prevKv: true })) {
    pairs.push(...events.flatMap((event) => [event.kv, event.prevKv ?? event.kv]));
    break;
  }
  for (const { key, value } of pairs) for (const bytes of [key, value]) bytes.fill(0);

  const at = async (revision: number) => {
    const [pair] = (await kv.range("key", { revision })).kvs;
    return [pair.key, pair.value].map((bytes) => Buffer.from(bytes).toString());
  };
  expect(await at(revision)).toEqual(["key", "first"]);
  expect(await at(revision + 1)).toEqual(["key", "second"]);
});
