import { type StoreMember, startStore } from "@flotilla/kv";
import { connect } from "@flotilla/kv/client";
import { afterEach, beforeEach, expect, it } from "vitest";
import { GUARDS_MAX, type GuardedWrite, nested, outcomes, transactions } from "./guarded-writes.js";
import { isThere, putOp, unchanged } from "./registry.js";

const REQUEST_BYTES = 2 ** 20;

let store: StoreMember;

beforeEach(async () => {
  store = await startStore({ maxRequestBytes: REQUEST_BYTES });
});

afterEach(() => store.stop());

/** Writes with as many conditions as they may have, of which every seventh is refused. */
function writes(count: number): GuardedWrite[] {
  const others = Array.from({ length: GUARDS_MAX - 1 }, (_, i) => unchanged(`guard/${i}`, 0));
  return Array.from({ length: count }, (_, i) => ({
    compare: [...others, i % 7 === 0 ? isThere(`missing/${i}`) : unchanged(`key/${i}`, 0)],
    success: [putOp(`key/${i}`, String(i))],
  }));
}

it.each([0, 1, 30, 31, 900, 901])(
  "commits %i writes at once, except those whose guards fail",
  async (count) => {
    const all = writes(count);
    const result = await store.local.txn({
      compare: [],
      success: [...nested(all), putOp("last", "")],
    });
    const expected = all.map((_, i) => i % 7 !== 0);
    expect(outcomes(count, result)).toEqual(expected);
    const { kvs } = await store.local.range("key/", { prefix: true });
    expect(kvs).toHaveLength(expected.filter(Boolean).length);
    expect(new Set(kvs.map(({ modRevision }) => modRevision)).size).toBeLessThanOrEqual(1);
  },
);

it("stays within the server's request limits", async () => {
  const all = writes(2_000);
  // The server shares this thread, so it answers no ping during a large transaction.
  const patience = { timeoutMs: 60_000, pingTimeoutMs: 60_000 };
  await using client = connect({ endpoints: store.clientUrls, ...patience });
  const parts = transactions(all, REQUEST_BYTES);
  expect(parts.length).toBeLessThan(10);
  for (const part of parts) await client.txn({ compare: [], success: nested(part) });
  const { count } = await store.local.range("key/", { prefix: true, countOnly: true });
  expect(count).toBe(all.filter((_, i) => i % 7 !== 0).length);
});
