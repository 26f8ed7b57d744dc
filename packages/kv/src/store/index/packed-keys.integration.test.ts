import { queryObjects } from "node:v8";
import { KvError } from "@flotilla/kv-client";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { DrivenStore } from "../../../test/store/driven-store.js";
import { Keyspace } from "../keyspace.js";
import { VERSION_HEAD, versionSize } from "../snapshot/format.js";
import { VersionLoader } from "../versions/version-loader.js";
import { NO_ROW } from "../versions/version-table.js";
import { LeafNode } from "./key-index-node.js";
import { KeyPacker } from "./packed-keys.js";

/** A frame's versions, as a snapshot has them; version 0 is a deletion. */
function versions(all: readonly (readonly [key: string, mod: number, version: number])[]): Buffer {
  return Buffer.concat(
    all.map(([key, mod, version]) => {
      const bytes = Buffer.alloc(versionSize(key.length));
      bytes.writeDoubleLE(mod, 0);
      bytes.writeDoubleLE(version, 16);
      bytes.writeUInt32LE(key.length, 36);
      bytes.write(key, VERSION_HEAD, "latin1");
      return bytes;
    }),
  );
}

describe("packed keys", () => {
  it("are what they were, however long and alike", async () => {
    const key = fc.tuple(fc.nat(2000), fc.nat(300), fc.nat(20_000)).map(([common, n, tail]) => {
      const own = tail % 50 === 0 ? tail : tail % 9;
      return `${"/".repeat(common)}${n}${"é".repeat(own)}`;
    });
    await fc.assert(
      fc.property(fc.uniqueArray(key, { minLength: 1, maxLength: 64 }), (given) => {
        const { table } = new Keyspace();
        const packer = new KeyPacker(table);
        for (let run = 0; run < 3; run++) {
          const keys = given.map((one) => `${run}${one}`).sort();
          let before = "";
          const first = table.size;
          for (const one of keys) {
            let shared = 0;
            while (shared < before.length && before[shared] === one[shared]) shared++;
            const bytes = Buffer.from(`--${one}`, "latin1");
            packer.add(bytes, 2, bytes.length, shared);
            table.addTombstone(one, 1, 0, NO_ROW);
            before = one;
          }
          const packed = packer.end(first, table.size);
          expect(packed.read(false).keys).toEqual(keys);
          expect(packed.read(true).rows).toEqual(keys.map((_, at) => ~(first + at)));
        }
      }),
      { numRuns: 60 },
    );
  });

  it("give the same hashes, ranges and compaction results after a restore", async () => {
    const kv = new DrivenStore();
    for (let n = 0; n < 1000; n++) kv.put(`k${String(n).padStart(4, "0")}`, "v".repeat(n % 90));
    for (let n = 0; n < 1000; n += 3) kv.delete(`k${String(n).padStart(4, "0")}`);
    const copy = new DrivenStore();
    await copy.store.restore(kv.store.snapshot(), { index: 1, term: 1 });
    expect(await copy.store.hash(0)).toEqual(await kv.store.hash(0));
    expect(copy.range("k0", "k1")).toEqual(kv.range("k0", "k1"));
    copy.compact(copy.store.revision);
    kv.compact(kv.store.revision);
    await Promise.all([copy.store.scrubbed(), kv.store.scrubbed()]);
    expect(copy.store.stats.versions).toBe(kv.store.stats.versions);
    expect(await copy.store.hash(0)).toEqual(await kv.store.hash(0));
  });
});

it("a restored store does not leak index nodes as keys are created and deleted", async () => {
  const leaves = (): number => queryObjects(LeafNode, { format: "count" });
  // Of other tests, also of other files in this process.
  const before = leaves();
  const kv = new DrivenStore();
  const keyOf = (n: number): string => `job${String(n).padStart(6, "0")}`;
  for (let n = 0; n < 1000; n++) kv.put(keyOf(n), "v");
  await kv.reload();
  for (let n = 1000; n < 20_000; n++) {
    kv.put(keyOf(n), "v");
    kv.delete(keyOf(n - 1000));
    if (n % 1000 > 0) continue;
    kv.compact(kv.store.revision);
    await kv.store.scrubbed();
  }
  // Of 64 keys each: those that there are, and those that were loaded.
  expect(leaves() - before).toBeLessThan(100);
  expect(kv.store.stats.keys).toBe(1000);
});

describe("VersionLoader", () => {
  const load = (...frames: Parameters<typeof versions>[0][]): Keyspace => {
    const keyspace = new Keyspace();
    const loader = new VersionLoader(keyspace);
    for (const frame of frames) loader.add({ payload: versions(frame), position: 0 }, -1);
    loader.finish();
    return keyspace;
  };

  it("merges the versions of a key that spans two frames", () => {
    const { index, table } = load(
      [["a", 2, 1]],
      [
        ["a", 3, 2],
        ["ab", 4, 1],
      ],
      [["ab", 5, 0]],
    );
    expect([index.size, index.live, table.size]).toEqual([2, 1, 4]);
    expect([index.get("a"), index.get("ab")]).toEqual([1, ~3]);
    expect([table.previous(1), table.previous(3), table.previous(2)]).toEqual([0, 2, NO_ROW]);
  });

  it.each([[["b", "a"]], [["ab", "a"]], [["a", "b", "a"]]])(
    "refuses keys out of order: %j",
    (keys) => {
      const frame = keys.map((key, at) => [key, at + 2, 1] as const);
      const apart = frame.map((version) => [version]);
      for (const frames of [[frame], apart]) {
        expect(() => load(...frames)).toThrow(KvError);
        expect(() => load(...frames)).toThrow(/out of order/);
      }
    },
  );

  it("refuses versions that are cut off, or have no key", () => {
    const add = (payload: Buffer) => () =>
      new VersionLoader(new Keyspace()).add({ payload, position: 0 }, -1);
    const whole = versions([["a", 2, 1]]);
    expect(add(whole.subarray(0, 40))).toThrow(/truncated/);
    expect(add(whole.subarray(0, 44))).toThrow(/longer than its frame/);
    expect(add(versions([["", 2, 1]]))).toThrow(/no key/);
  });
});
