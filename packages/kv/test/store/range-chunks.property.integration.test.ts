import type { RangeRequest } from "@flotilla/kv-client";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { MvccStore } from "../../src/store/mvcc-store.js";
import type { RangeChunk } from "../../src/store/range/chunks.js";
import { commandAt, someCommand, someKey } from "./commands.js";
import { bytes, codeOf, DrivenStore, interval } from "./driven-store.js";

const commands = fc.array(someCommand, { maxLength: 60 });
const options: fc.Arbitrary<Partial<RangeRequest>> = fc.record({
  limit: fc.nat(4),
  sortOrder: fc.constantFrom("none" as const, "ascend" as const, "descend" as const),
  sortTarget: fc.constantFrom(
    "key" as const,
    "create" as const,
    "mod" as const,
    "version" as const,
    "value" as const,
  ),
  keysOnly: fc.boolean(),
  countOnly: fc.boolean(),
  minModRevision: fc.constantFrom(0, 0, 5, 20),
  maxCreateRevision: fc.constantFrom(0, 0, 10, 30),
});

const KEYS = 20_000;

/** A key in order, with its number. */
const numbered = (n: number): string => `k${String(n).padStart(6, "0")}`;

function filled(store = new MvccStore()): DrivenStore {
  const kv = new DrivenStore(store);
  for (let n = 0; n < KEYS; n += 100) {
    const success = Array.from({ length: 100 }, (_, i) => ({
      type: "put" as const,
      request: { key: bytes(numbered(n + i)), value: bytes(`${(n + i) * 7919}`) },
    }));
    kv.txn({ success });
  }
  return kv;
}

async function gather(chunks: AsyncIterable<RangeChunk>) {
  const kvs = [];
  let end = null;
  let parts = 0;
  for await (const chunk of chunks) {
    kvs.push(...chunk.kvs);
    end = chunk.end;
    parts++;
  }
  return { result: { kvs, ...end }, parts };
}

describe("rangeChunks", () => {
  it("gives what range gave when it began, whatever is written and compacted meanwhile", async () => {
    await fc.assert(
      fc.property(
        commands,
        commands,
        options,
        fc.nat(8),
        fc.tuple(someKey, someKey),
        async (given, meanwhile, rest, back, [from, to]) => {
          const kv = new DrivenStore();
          for (const command of given) kv.apply(commandAt(kv.store.compactRevision, command));
          await kv.store.scrubbed();
          const { revision, compactRevision } = kv.store;
          const asked = back === 8 ? 0 : Math.max(compactRevision, 1, revision - back);
          const request = { ...interval(from, to), ...rest, revision: asked };
          const expected = kv.store.range(request);
          const chunks = kv.store.rangeChunks(request, { chunkBytes: 1 });
          const reading = gather(chunks);
          for (const command of meanwhile) {
            kv.apply(commandAt(kv.store.compactRevision, command));
            await new Promise(setImmediate);
          }
          expect((await reading).result).toEqual(expected);
        },
      ),
      { numRuns: 150 },
    );
  });

  it.each<Partial<RangeRequest>>([
    {},
    { sortTarget: "key", sortOrder: "descend" },
    { sortTarget: "value", sortOrder: "ascend" },
    { sortTarget: "create", sortOrder: "descend", limit: 5000 },
    { limit: 7000 },
  ])("splits a large response into consistent chunks: %o", async (rest) => {
    const kv = filled();
    const request = { ...interval("k", "l"), ...rest };
    const expected = kv.store.range(request);
    const { revision } = kv.store;
    const chunks = kv.store.rangeChunks(request, { chunkBytes: 10_000 });
    const first = await chunks.next();
    expect(first.value?.revision).toBe(revision);
    kv.delete("k", "l");
    expect(codeOf(kv.compact(kv.store.revision))).toBe("ok");
    const { result, parts } = await gather(chunks);
    expect({ ...result, kvs: [...first.value!.kvs, ...result.kvs] }).toEqual(expected);
    expect(parts).toBeGreaterThan(5);
    await kv.store.scrubbed();
    expect(kv.store.stats.versions).toBe(KEYS);
  });

  it("releases retained versions when the iterator is closed", async () => {
    const kv = filled();
    const chunks = kv.store.rangeChunks(interval("k", "l"), { chunkBytes: 1000 });
    await chunks.next();
    kv.delete("k", "l");
    kv.put("a", "b");
    kv.compact(kv.store.revision);
    for (let i = 0; i < 20; i++) await new Promise(setImmediate);
    expect(kv.store.stats.versions).toBe(2 * KEYS + 1);
    await chunks.return();
    await kv.store.scrubbed();
    expect(kv.store.stats.versions).toBe(1);
  });

  it("throws on a future revision, and if the state is replaced", async () => {
    const kv = filled();
    const late = kv.store.rangeChunks({ ...interval("k", "l"), revision: 1_000_000 });
    await expect(late.next()).rejects.toThrow(/future/);
    const chunks = kv.store.rangeChunks(interval("k", "l"), { chunkBytes: 1000 });
    await chunks.next();
    await kv.store.restore(filled().store.snapshot(), { index: 1, term: 1 });
    await expect(chunks.next()).rejects.toThrow(/replaced/);
  });
});
