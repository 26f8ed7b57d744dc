import { KvError } from "@flotilla/kv-client";
import { describe, expect, it } from "vitest";
import { DrivenStore } from "../../../test/store/driven-store.js";
import { MvccStore } from "../mvcc-store.js";

const at = { index: 5, term: 2 };

function filled(): DrivenStore {
  const kv = new DrivenStore();
  kv.grant(-7n, 30);
  for (let i = 0; i < 300; i++) kv.put(`k${i % 100}`, "v".repeat(i * 5), i % 3 === 0 ? -7n : 0n);
  kv.delete("k1", "k2");
  return kv;
}

async function read(chunks: AsyncIterable<Uint8Array>): Promise<Buffer> {
  const all: Uint8Array[] = [];
  for await (const chunk of chunks) all.push(chunk);
  return Buffer.concat(all);
}

async function* cut(whole: Uint8Array, size: number): AsyncGenerator<Uint8Array> {
  for (let from = 0; from < whole.length; from += size) yield whole.subarray(from, from + size);
}

async function refusal(chunks: AsyncIterable<Uint8Array>): Promise<string> {
  const error: unknown = await new MvccStore().restore(chunks, at).then(
    () => undefined,
    (reason: unknown) => reason,
  );
  if (!KvError.is(error)) expect.fail(`not refused: ${error}`);
  expect(error.code).toBe("corrupt");
  return error.message;
}

describe("snapshot", () => {
  it.each([1, 7, 1000, 1_000_000])("is read whatever it was cut into: %i bytes", async (size) => {
    const kv = filled();
    const whole = await read(kv.store.snapshot());
    const copy = new MvccStore();
    await copy.restore(cut(whole.subarray(0), size), at);
    expect(await copy.hash(0)).toEqual(await kv.store.hash(0));
    expect(copy.lease(-7n)).toEqual(kv.store.lease(-7n));
    expect([copy.appliedIndex, copy.appliedTerm]).toEqual([5, 2]);
  });

  it("splits the history of one key into small frames", async () => {
    const kv = new DrivenStore();
    for (let i = 0; i < 2_000; i++) kv.put("hot", String(i).padEnd(1_000));
    kv.put("next", "v".repeat(200_000));
    const chunks = [];
    for await (const chunk of kv.store.snapshot()) chunks.push(Buffer.from(chunk));
    expect(Math.max(...chunks.map(({ length }) => length))).toBeLessThan(300_000);
    const copy = new MvccStore();
    await copy.restore(cut(Buffer.concat(chunks), 65_536), at);
    expect(await copy.hash(0)).toEqual(await kv.store.hash(0));
    const [early] = copy.range({ key: Buffer.from("hot"), revision: 102 }).kvs;
    expect(Buffer.from(early.value).toString().trim()).toBe("100");
  });

  it("leaves the old state intact if a restore is refused or interrupted", async () => {
    const whole = await read(filled().store.snapshot());
    const kv = new DrivenStore();
    kv.put("mine", "still here");
    await expect(kv.store.restore(cut(whole.subarray(1), 65_536), at)).rejects.toThrow(/corrupt/);
    const broken = async function* (): AsyncGenerator<Uint8Array> {
      yield* cut(whole.subarray(0, 20_000), 65_536);
      throw new Error("damaged on the disk");
    };
    await expect(kv.store.restore(broken(), at)).rejects.toThrow("damaged on the disk");
    expect(kv.range("mine")).toEqual(["mine=still here"]);
  });

  it("refuses what is cut off, doubled, foreign, or of a later format", async () => {
    const whole = await read(filled().store.snapshot());
    expect(await refusal(cut(whole.subarray(0, 0), 1))).toMatch("end marker is missing");
    expect(await refusal(cut(whole.subarray(0, whole.length - 1), 9999))).toMatch(
      "truncated frame",
    );
    const endFrame = 8 + 24;
    expect(await refusal(cut(whole.subarray(0, -endFrame), 9999))).toMatch("end marker is missing");
    expect(await refusal(cut(Buffer.concat([whole, whole]), 9999))).toMatch("after the end marker");
    expect(await refusal(cut(Buffer.alloc(100), 9999))).toMatch("unrecognized snapshot format");
    const headerFrame = 8 + 11 + 4 + 32;
    const versionsAt = headerFrame + 8 + 16;
    const versionsSize = 8 + whole.readUInt32LE(versionsAt + 4);
    const without = Buffer.concat([
      whole.subarray(0, versionsAt),
      whole.subarray(versionsAt + versionsSize),
    ]);
    expect(await refusal(cut(without, 9999))).toMatch("frames are missing");
  });

  it("defers only the garbage collection of later compactions", async () => {
    const kv = filled();
    kv.compact(kv.store.revision - 50);
    const before = kv.store.stats.versions;
    const snapshot = kv.store.snapshot();
    kv.compact(kv.store.revision - 20);
    kv.compact(kv.store.revision);
    await turns(20);
    const held = kv.store.stats.versions;
    expect(held).toBeLessThan(before);
    expect((await read(snapshot)).length).toBeGreaterThan(0);
    await kv.store.scrubbed();
    expect(kv.store.stats.versions).toBeLessThan(held);
  });

  it("stops deferring garbage collection once abandoned", async () => {
    const kv = filled();
    const snapshot = kv.store.snapshot()[Symbol.asyncIterator]();
    await snapshot.next();
    kv.compact(kv.store.revision);
    const { versions } = kv.store.stats;
    await turns(20);
    expect(kv.store.stats.versions).toBe(versions);
    await snapshot.return?.();
    await kv.store.scrubbed();
    expect(kv.store.stats.versions).toBeLessThan(versions);
    expect(await snapshot.next()).toEqual({ done: true, value: undefined });
  });

  it("is one of many: each shows its own moment", async () => {
    const kv = filled();
    const first = kv.store.snapshot();
    kv.put("k2", "later");
    kv.revoke(-7n);
    kv.compact(kv.store.revision);
    const second = kv.store.snapshot();
    const copies = [new DrivenStore(), new DrivenStore()];
    await Promise.all([copies[0]!.store.restore(first, at), copies[1]!.store.restore(second, at)]);
    expect(copies.map((copy) => copy.range("k2")[0]?.length)).toEqual([3 + 202 * 5, 8]);
    expect(copies.map((copy) => copy.store.leases().length)).toEqual([1, 0]);
    expect(copies.map((copy) => copy.store.compactRevision)).toEqual([0, kv.store.revision]);
  });

  it("yields to the event loop during a restore, however fast chunks arrive", async () => {
    const kv = new DrivenStore();
    for (let n = 0; n < 20_000; n++) kv.put(`k${n}`, "v".repeat(100));
    const chunks: Uint8Array[] = [];
    for await (const chunk of kv.store.snapshot()) chunks.push(chunk);
    let turns = 0;
    const schedule = (turn: () => void): void => {
      turns++;
      setImmediate(turn);
    };
    const copy = new MvccStore({ schedule, turnMs: 0 });
    await copy.restore(
      (async function* () {
        yield* chunks;
      })(),
      at,
    );
    expect(turns).toBeGreaterThanOrEqual(chunks.length);
    expect(copy.stats.keys).toBe(20_000);
  });

  it("with large values is restored without overhead, and compaction frees its memory", async () => {
    const kv = new DrivenStore();
    const value = (n: number): string => String(n).padEnd(n % 7 === 0 ? 100_000 : 2000, ".");
    for (let n = 0; n < 2000; n++) kv.put(`k${n}`, value(n));
    const copy = new DrivenStore();
    await copy.store.restore(kv.store.snapshot(), at);
    expect(copy.store.dbSize).toBeLessThan(1.1 * kv.store.dbSize);
    const read = copy.get("k1001")!;
    for (let n = 0; n < 2000; n++) if (n % 20 !== 1) copy.delete(`k${n}`);
    copy.compact(copy.store.revision);
    await copy.store.scrubbed();
    expect(copy.store.dbSize).toBeLessThan(3 * copy.store.sizeBytes + 2 ** 21);
    for (let n = 1; n < 2000; n += 20) expect(copy.range(`k${n}`)).toEqual([`k${n}=${value(n)}`]);
    expect(Buffer.from(read.value).toString()).toBe(value(1001));
  });

  it("ends by an error when the state is replaced", async () => {
    const kv = filled();
    const snapshot = kv.store.snapshot()[Symbol.asyncIterator]();
    await snapshot.next();
    await kv.store.restore(filled().store.snapshot(), at);
    await expect(snapshot.next()).rejects.toThrow(/replaced/);
  });
});

/** Lets the event loop turn. */
async function turns(count: number): Promise<void> {
  for (let i = 0; i < count; i++) await new Promise(setImmediate);
}
