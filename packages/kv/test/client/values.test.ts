import * as client from "@flotilla/kv-client";
import * as recipes from "@flotilla/kv-client/recipes";
import { afterAll, beforeAll, expect, test } from "vitest";
import * as kvClient from "../../src/client/index.js";
import {
  jsonOf,
  KvError,
  keyOf,
  putJson,
  type StoreMember,
  startStore,
  textOf,
} from "../../src/index.js";
import * as kvRecipes from "../../src/recipes/index.js";

let store: StoreMember;
let kv: client.KeyValueClient;
beforeAll(async () => {
  store = await startStore();
  kv = client.connect({ endpoints: store.clientUrls });
});
afterAll(async () => {
  await kv.close();
  await store.stop();
});

test("both packages export the same classes and functions", async () => {
  expect({ ...kvClient }).toEqual({ ...client });
  expect({ ...kvRecipes }).toEqual({ ...recipes });
  await expect(store.local.put("", "")).rejects.toBeInstanceOf(client.KvError);
  await expect(kv.put("", "")).rejects.toBeInstanceOf(KvError);
});

test("text and JSON come back as they were written", async () => {
  await kv.put("grüße", "\ufeffahoy ⛵");
  await putJson(kv, "user", { name: "Ada", tags: [1, null] });
  for (const reader of [kv, store.local]) {
    const pair = await reader.get("grüße");
    expect([keyOf(pair), textOf(pair)]).toEqual(["grüße", "\ufeffahoy ⛵"]);
    expect(jsonOf(await reader.get("user"))).toEqual({ name: "Ada", tags: [1, null] });
    expect(textOf(await reader.get("missing"))).toBeNull();
    expect(jsonOf(await reader.get("missing"))).toBeNull();
  }
});

test("a value of another format is refused with its key", async () => {
  await kv.put("binary", Uint8Array.of(0xff));
  await kv.put("plain", "ahoy");
  const [binary, plain] = [await kv.get("binary"), await kv.get("plain")];
  expect(() => textOf(binary)).toThrow('"binary" is not UTF-8');
  expect(() => jsonOf(plain)).toThrow('"plain" is not JSON');
});

test.each([undefined, 1n])("putJson refuses %s and writes nothing", async (value) => {
  await expect(putJson(kv, "refused", value)).rejects.toMatchObject({ code: "bad-json" });
  expect(await kv.get("refused")).toBeNull();
});
