import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { connect } from "../src/client/index.js";
import { startStore } from "../src/member/start-member.js";
import type { StoreMember } from "../src/member/types.js";

const KEYS = 6000;
const VALUE = new Uint8Array(1000).fill(120);

let store: StoreMember;

beforeAll(async () => {
  store = await startStore();
  for (let first = 0; first < KEYS; first += 100) {
    const success = Array.from({ length: 100 }, (_, at) => {
      const key = Buffer.from(`k${String(first + at).padStart(6, "0")}`);
      return { type: "put" as const, request: { key, value: VALUE } };
    });
    await store.local.txn({ compare: [], success, failure: [] });
  }
});

afterAll(() => store.stop());

describe("an answer of several MiB", () => {
  const all = { rangeEnd: "l" };

  it("comes whole over gRPC, of one moment, though it is made in parts", async () => {
    await using kv = connect({ endpoints: [...store.clientUrls] });
    const { revision } = await kv.range("k0");
    const reading = kv.range("k", { ...all, serializable: true });
    const deleted = store.local.delete("k000000");
    const found = await reading;
    await deleted;
    await store.local.put("k000000", VALUE);
    const seen = found.kvs.map(({ key }) => Buffer.from(key).toString());
    expect(seen.length).toBe(found.count);
    expect(seen).toEqual([...new Set(seen)].sort());
    expect(found.kvs.every(({ value }) => value.length === VALUE.length)).toBe(true);
    expect(found.count).toBe(found.revision === revision ? KEYS : KEYS - 1);
  });

  it("keeps order, limit and more", async () => {
    await using kv = connect({ endpoints: [...store.clientUrls] });
    const last = await kv.range("k", { ...all, sortOrder: "descend", limit: 5000 });
    expect([last.kvs.length, last.more, last.count]).toEqual([5000, true, KEYS]);
    expect(Buffer.from(last.kvs[0]!.key).toString()).toBe("k005999");
    const here = await store.local.range("k", { ...all, sortOrder: "descend", limit: 5000 });
    expect(here.kvs.map(({ key }) => Buffer.from(key).toString())).toEqual(
      last.kvs.map(({ key }) => Buffer.from(key).toString()),
    );
  });

  it("can be aborted while it is built without crashing the member", async () => {
    await using kv = connect({ endpoints: [...store.clientUrls] });
    for (let ms = 1; ms < 80; ms += 2) {
      await kv.range("k", { ...all, signal: AbortSignal.timeout(ms) }).catch(() => {});
    }
    // An exception that nobody catches would end a member; here it fails the run.
    expect((await kv.range("k000001")).count).toBe(1);
  });
});
