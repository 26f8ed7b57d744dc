import { setImmediate } from "node:timers/promises";
import type { WatchEvent } from "@flotilla/kv-client";
import type { Command } from "@flotilla/kv-client/internal";
import type { OpenStoredState, StateChunks } from "@flotilla/raft/node";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { writeEtcdFile } from "../../src/etcd-file/write-etcd-file.js";
import { MvccStore } from "../../src/store/mvcc-store.js";
import type { WatchBatch } from "../../src/watch/types.js";
import { WatchHub } from "../../src/watch/watch-hub.js";
import { commandAt, someCommand } from "./commands.js";
import { bytes, DrivenStore, shown } from "./driven-store.js";

const ALL = { key: bytes("\0"), rangeEnd: bytes("\0") };

/** Snapshot files as consensus keeps them: readable until they are closed, also after newer ones. */
class Files {
  open = 0;
  reads = 0;
  /** Reads of what was not fetched before: they hold up the thread. */
  stalls = 0;

  /** Takes a snapshot and tells the store that it is durable; `meanwhile` runs between any two steps. */
  async take(store: MvccStore, meanwhile: () => void): Promise<Buffer> {
    const snapshot: StateChunks = store.snapshot();
    const chunks: Uint8Array[] = [];
    for await (const chunk of snapshot) {
      chunks.push(chunk);
      meanwhile();
    }
    const whole = Buffer.concat(chunks);
    // Rows that are free now are used again by what is written next.
    await store.scrubbed();
    meanwhile();
    await snapshot.stored?.(this.opener(whole));
    return whole;
  }

  opener(whole: Buffer): OpenStoredState {
    return async () => {
      this.open++;
      let isOpen = true;
      const fetched = new Uint8Array(whole.length);
      return {
        read: (position, length) => {
          if (!isOpen) throw new Error("read after its end");
          this.reads++;
          if (fetched.subarray(position, position + length).includes(0)) this.stalls++;
          expect(position + length).toBeLessThanOrEqual(whole.length);
          return new Uint8Array(whole.buffer, whole.byteOffset + position, length);
        },
        prefetch: (position, length) => {
          const part = fetched.subarray(position, position + length);
          return part.includes(0) ? setImmediate().then(() => void part.fill(1)) : null;
        },
        close: () => {
          if (isOpen) this.open--;
          isOpen = false;
        },
      };
    };
  }

  /** Restores from a file whose memory is used again for each chunk: a frame, where nothing else is said. */
  async restore(store: MvccStore, whole: Buffer, at = { index: 1, term: 1 }, chunkBytes = 0) {
    const memory = new Uint8Array(whole.length);
    let isPassing = false;
    const open = this.opener(whole);
    const chunks = async function* () {
      for (let from = 0; from < whole.length;) {
        const frameBytes = 8 + whole.readUInt32LE(Math.min(from + 4, whole.length - 4));
        const chunk = whole.subarray(from, from + (chunkBytes || frameBytes));
        from += chunk.length;
        if (isPassing) memory.set(chunk);
        yield isPassing ? memory.subarray(0, chunk.length) : new Uint8Array(chunk);
        memory.fill(0xee);
      }
    };
    await store.restore(chunks(), at, async () => {
      isPassing = true;
      return await open();
    });
  }
}

/** Values long enough to be left on the disk. */
function lengthened(command: Command): Command {
  if (command.type === "put") {
    const { request } = command;
    return { ...command, request: { ...request, value: long(request.value) } };
  }
  if (command.type !== "txn") return command;
  const { request } = command;
  const all = (ops: typeof request.success) =>
    ops.map((op) =>
      op.type === "put" ? { ...op, request: { ...op.request, value: long(op.request.value) } } : op,
    );
  return {
    ...command,
    request: { ...request, success: all(request.success), failure: all(request.failure) },
  };
}

function long(value: Uint8Array): Uint8Array {
  return value.length % 2 === 0 ? value : Buffer.concat([value, Buffer.alloc(100, value)]);
}

async function expectSame(one: MvccStore, other: MvccStore): Promise<void> {
  await Promise.all([one.scrubbed(), other.scrubbed()]);
  expect(await one.hash(0)).toEqual(await other.hash(0));
  expect([one.revision, one.compactRevision]).toEqual([other.revision, other.compactRevision]);
  for (let revision = Math.max(1, one.compactRevision); revision <= one.revision; revision++) {
    const request = { ...ALL, revision, sortTarget: "value", sortOrder: "descend" } as const;
    expect(shown(one.range(request).kvs)).toEqual(shown(other.range(request).kvs));
  }
  const from = Math.max(1, one.compactRevision);
  const options = { prevKv: true, maxRevisions: 1000 };
  expect(one.history(ALL.key, ALL.rangeEnd, from, options)).toEqual(
    other.history(ALL.key, ALL.rangeEnd, from, options),
  );
}

describe("a store that leaves its values in snapshot files", () => {
  it("does what one in memory does, and keeps no file that nobody reads", async () => {
    const rounds = fc.array(fc.array(someCommand, { maxLength: 25 }), { maxLength: 5 });
    let reads = 0;
    await fc.assert(
      fc.property(rounds, async (given) => {
        const files = new Files();
        const small = new DrivenStore(new MvccStore({ memoryBytes: 0 }));
        const large = new DrivenStore();
        const apply = (command: (typeof given)[number][number]) => {
          const real = lengthened(commandAt(large.store.compactRevision, command));
          expect(small.apply(real)).toEqual(large.apply(real));
        };
        for (const commands of given) {
          const later = commands.slice(commands.length >> 1);
          for (const command of commands.slice(0, commands.length >> 1)) apply(command);
          const whole = await files.take(small.store, () => {
            for (const command of later.splice(0, 2)) apply(command);
          });
          for (const command of later) apply(command);
          await expectSame(small.store, large.store);
          const restored = new MvccStore({ memoryBytes: -1 });
          const at = { index: 1, term: 1 };
          await files.restore(restored, whole, at, 1000);
          const copy = new MvccStore();
          await copy.restore(one(whole), at);
          await expectSame(restored, copy);
          await restored.restore(copy.snapshot(), at);
          expect(files.open).toBeLessThanOrEqual(1);
        }
        reads += files.reads;
      }),
      { numRuns: 30 },
    );
    expect(reads).toBeGreaterThan(100);
  });

  it("keeps long keys with short values, whose memory is used again", async () => {
    const kv = new DrivenStore();
    for (let n = 0; n < 100; n++)
      kv.put(`${n}${"k".repeat(2000)}`, n % 3 ? `${n}` : "v".repeat(99));
    const files = new Files();
    const restored = new MvccStore({ memoryBytes: -1 });
    await files.restore(restored, await files.take(kv.store, () => {}));
    await expectSame(restored, kv.store);
  });

  it("closes the last file once no value refers to it", async () => {
    const files = new Files();
    const kv = new DrivenStore(new MvccStore({ memoryBytes: 0 }));
    kv.put("a", "a".repeat(100));
    await files.take(kv.store, () => {});
    await kv.store.hash(0);
    expect(files.open).toBe(1);
    kv.delete("a");
    kv.compact(kv.store.revision);
    await kv.store.scrubbed();
    // The key in the mark of its deletion, which a watcher may still ask for.
    expect(kv.store.sizeBytes).toBe(1);
    await files.take(kv.store, () => {});
    expect(files.open).toBe(0);
  });

  it("keeps values written after a snapshot into memory that a compaction freed", async () => {
    const files = new Files();
    const kv = new DrivenStore(new MvccStore({ memoryBytes: 0 }));
    kv.put("old", "o".repeat(100));
    kv.put("stays", "s".repeat(100));
    kv.delete("old");
    const snapshot = kv.store.snapshot();
    const chunks: Uint8Array[] = [];
    for await (const chunk of snapshot) chunks.push(chunk);
    kv.compact(kv.store.revision);
    await kv.store.scrubbed();
    kv.put("new", "n".repeat(100));
    await snapshot.stored?.(files.opener(Buffer.concat(chunks)));
    // It takes its turns after what was begun before.
    await kv.store.hash(0);
    expect(kv.range("a", "z")).toEqual([`new=${"n".repeat(100)}`, `stays=${"s".repeat(100)}`]);
    expect(files.reads).toBeGreaterThan(0);
  });
});

describe("values on disk", () => {
  it("is waited for without holding up the thread, by ranges, snapshots and hashes", async () => {
    const files = new Files();
    const kv = new DrivenStore(new MvccStore({ memoryBytes: 0 }));
    for (let n = 0; n < 300; n++) kv.put(`${n}`, `${n}`.repeat(200));
    const drained = async (chunks: AsyncIterable<unknown>): Promise<number> => {
      let count = 0;
      for await (const _ of chunks) count++;
      return count;
    };
    /** All lies in a new file, of which only the first version was read. */
    const settled = async () => {
      await files.take(kv.store, () => {});
      await kv.store.hash(1);
    };
    const one = { key: bytes("123") };
    const some = { key: bytes("1"), rangeEnd: bytes("2"), limit: 20 };
    for (const request of [one, some, ALL]) {
      await settled();
      expect(kv.store.shortRange(request)).toBeNull();
      expect(await drained(kv.store.rangeChunks(request))).toBeGreaterThan(0);
    }
    await settled();
    expect(kv.store.shortRange({ ...ALL, limit: 20, keysOnly: true })?.kvs).toHaveLength(20);
    await drained(kv.store.snapshot());
    await settled();
    const cluster = { members: [], version: "3.5.0" };
    await drained(kv.store.snapshotBy((...given) => writeEtcdFile(...given, cluster)));
    await settled();
    await kv.store.hash(0);
    expect(files.reads).toBeGreaterThan(1000);
    expect(files.stalls).toBe(0);
    // A transaction has no time to wait.
    await settled();
    kv.range("5", "6");
    expect(files.stalls).toBeGreaterThan(0);
  });
});

describe("a change of a key whose value is on disk", () => {
  it("is delivered without a disk read, unless the watcher reads the previous value", async () => {
    const files = new Files();
    const kv = new DrivenStore(new MvccStore({ memoryBytes: 0 }));
    kv.put("first", "");
    kv.put("a", "a".repeat(100));
    await files.take(kv.store, () => {});
    await kv.store.hash(1);
    const seen: WatchEvent[] = [];
    const deliver = ({ events }: WatchBatch): boolean => seen.push(...events) > 0;
    const hub = new WatchHub(kv.store);
    hub.watch(ALL, { deliver, ended: () => {} });
    kv.put("a", "b");
    expect(seen.map((event) => `${event.kv.value}`)).toEqual(["98"]);
    expect(files.stalls).toBe(0);
    expect(Buffer.from(seen[0]!.prevKv!.value).toString()).toBe("a".repeat(100));
    expect(files.stalls).toBe(1);
    hub.close();
  });
});

async function* one(whole: Buffer): AsyncGenerator<Uint8Array> {
  yield new Uint8Array(whole);
}
