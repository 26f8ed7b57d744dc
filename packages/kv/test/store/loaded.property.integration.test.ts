import type { KeyValuePair } from "@flotilla/kv-client";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { DrivenStore, interval, text } from "./driven-store.js";

/** Enough for the index to have many leaves, of which a step touches a few. */
const KEYS = 600;
const ALL = interval("\0", "\0");
const keyOf = (n: number): string => `k${String(n).padStart(3, "0")}${"/".repeat(n % 5)}`;

const someStep = fc.record({
  type: fc.constantFrom("put", "put", "delete", "range", "compact", "revoke", "reload"),
  from: fc.nat(KEYS),
  to: fc.nat(KEYS),
});
type Step = typeof someStep extends fc.Arbitrary<infer Value> ? Value : never;

/** Returns what is to be seen of it. */
async function take(kv: DrivenStore, { type, from, to }: Step): Promise<unknown> {
  const { store } = kv;
  if (type === "range") return kv.range(keyOf(from), keyOf(to));
  if (type === "delete") return kv.delete(keyOf(from), keyOf(to));
  if (type === "revoke") return kv.revoke(1n);
  if (type === "put") {
    const value = "w".repeat(to % 200);
    for (let n = from; n < from + (to % 70); n++) kv.put(keyOf(n), value, BigInt(to % 2));
  } else if (type === "compact") {
    kv.compact(store.revision - (to >> 1));
    // What is written next takes the rows that were freed.
    await store.scrubbed();
  }
  return store.revision;
}

function filled(): DrivenStore {
  const kv = new DrivenStore();
  kv.grant(1n);
  for (let n = 0; n < 2 * KEYS; n++) {
    const key = keyOf((n * 7) % KEYS);
    if (n % 300 === 299) kv.delete(key);
    else kv.put(key, "v".repeat(n % 150), n % 13 === 0 ? 1n : 0n);
  }
  return kv;
}

/** First `hash`, which passes through all keys and asks for none; then, with all asked for, what goes by them. */
async function expectSame(one: DrivenStore, other: DrivenStore): Promise<void> {
  expect(await one.store.hash(0)).toEqual(await other.store.hash(0));
  const [seen, expected] = [one, other].map(({ store }) => {
    const kvs = store.range(ALL).kvs.map(describePair);
    const { key, rangeEnd } = interval(keyOf(100), keyOf(400));
    const from = Math.max(1, store.compactRevision);
    const history = store.history(key, rangeEnd, from, { prevKv: true, maxRevisions: 10_000 });
    return {
      kvs,
      leased: store.lease(1n)?.keys.map(text).sort(),
      history: history.flatMap(({ events }) =>
        events.map(({ kv, prevKv }) => `${describePair(kv)}, before ${describePair(prevKv)}`),
      ),
    };
  });
  expect(seen).toEqual(expected);
}

function describePair(pair: KeyValuePair | null): string {
  if (pair === null) return "none";
  const { key, value, createRevision, modRevision, version, lease } = pair;
  return [text(key), value.length, createRevision, modRevision, version, lease].join(" ");
}

describe("a store that was loaded from a snapshot", () => {
  it("behaves like the original under any sequence of operations", async () => {
    await fc.assert(
      fc.property(fc.array(someStep, { maxLength: 15 }), async (steps) => {
        const [kept, loaded] = [filled(), filled()];
        await loaded.reload();
        for (const step of steps) {
          if (step.type === "reload") await loaded.reload();
          else expect(await take(loaded, step)).toEqual(await take(kept, step));
        }
        await expectSame(loaded, kept);
        await loaded.reload();
        await expectSame(loaded, kept);
        // A deletion that was followed by a put may be left over until then, but not in a snapshot.
        for (const kv of [loaded, kept]) {
          kv.compact(kv.store.revision);
          await kv.store.scrubbed();
        }
        await expectSame(loaded, kept);
        expect(loaded.store.stats).toMatchObject({ versions: kept.store.stats.versions });
        expect(loaded.store.sizeBytes).toBe(kept.store.sizeBytes);
      }),
      { numRuns: 30 },
    );
  });
});
