import { Buffer } from "node:buffer";
import { fromBinary } from "@bufbuild/protobuf";
import { rpcPb as pb } from "@flotilla/kv-client/internal";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import {
  connect,
  type KeyValueClient,
  type KeyValuePair,
  type RangePart,
} from "../src/client/index.js";
import { startStore } from "../src/index.js";
import { hasEtcd, NO_ETCD, startRealEtcd } from "./support/etcd.js";
import { RawGrpc } from "./support/raw-grpc.js";

const KEYS = 2500;
const keyOf = (i: number): string => `k/${String(i).padStart(5, "0")}`;

interface Setup {
  readonly name: string;
  readonly available: boolean;
  start(): Promise<{ readonly endpoints: readonly string[] } & AsyncDisposable>;
}

const setups: readonly Setup[] = [
  {
    name: "our member",
    available: true,
    start: async () => {
      const store = await startStore();
      return { endpoints: store.clientUrls, [Symbol.asyncDispose]: () => store.stop() };
    },
  },
  // Which has no streams: the client reads pages.
  { name: `Debian's etcd${NO_ETCD}`, available: hasEtcd, start: () => startRealEtcd() },
];

async function merged(parts: AsyncIterable<RangePart>) {
  const all: RangePart[] = [];
  for await (const part of parts) all.push(part);
  const { end } = all.at(-1) as RangePart;
  expect(all.slice(0, -1).every((part) => part.end === null)).toBe(true);
  return { kvs: all.flatMap(({ kvs }) => kvs), ...end, parts: all.length };
}

/** Comparing buffers by `toEqual` goes byte by byte. */
const shown = ({ key, value, ...rest }: KeyValuePair): unknown[] => [
  Buffer.from(key).toString(),
  Buffer.from(value).toString(),
  ...Object.values(rest),
];

describe.each(setups.filter(({ available }) => available))("rangeStream of $name", ({ start }) => {
  let server: Awaited<ReturnType<Setup["start"]>>;
  let kv: KeyValueClient;

  beforeAll(async () => {
    server = await start();
    kv = connect({ endpoints: server.endpoints });
    const value = Buffer.alloc(512, "v");
    for (let from = 0; from < KEYS; from += 125) {
      await kv.txn({
        compare: [],
        success: Array.from({ length: 125 }, (_, i) => ({
          type: "put" as const,
          request: { key: Buffer.from(keyOf(from + i)), value },
        })),
      });
    }
  });
  afterAll(async () => {
    await kv.close();
    await server[Symbol.asyncDispose]();
  });

  test.each([
    ["everything", {}],
    ["a limit", { limit: 1500 }],
    ["a limit of as many as there are", { limit: KEYS }],
    ["keys only", { keysOnly: true }],
    ["the count only", { countOnly: true }],
    ["an older revision", { revision: 5 }],
    ["revisions from one on", { minModRevision: 15 }],
    ["of this member alone", { serializable: true }],
  ])("%s: merged it is what range answers", async (_, options) => {
    const { parts, ...streamed } = await merged(kv.rangeStream("k/", { prefix: true, ...options }));
    const { kvs, ...whole } = await kv.range("k/", { prefix: true, ...options });
    expect({ ...streamed, kvs: streamed.kvs.map(shown) }).toEqual({
      ...whole,
      kvs: kvs.map(shown),
    });
    if (streamed.kvs.length === KEYS && !("keysOnly" in options)) expect(parts).toBeGreaterThan(1);
  });

  test("one key, and none", async () => {
    expect(await merged(kv.rangeStream(keyOf(7)))).toMatchObject({ count: 1, more: false });
    const { kvs, count } = await merged(kv.rangeStream("nobody", { prefix: true }));
    expect([kvs, count]).toEqual([[], 0]);
  });

  test("what is written or compacted meanwhile is not seen", async () => {
    const { revision } = await kv.range("k/", { countOnly: true });
    const seen: string[] = [];
    let wrote = false;
    for await (const { kvs } of kv.rangeStream("k/", { prefix: true })) {
      seen.push(...kvs.map(({ key }) => Buffer.from(key).toString()));
      if (wrote) continue;
      wrote = true;
      await kv.put(`${keyOf(KEYS - 1)}/later`, "x");
    }
    expect(seen).toEqual(Array.from({ length: KEYS }, (_, i) => keyOf(i)));
    expect((await kv.range("k/", { countOnly: true })).revision).toBe(revision + 1);
    await kv.delete(`${keyOf(KEYS - 1)}/later`);
  });

  test("etcd's errors, and an abort", async () => {
    await expect(merged(kv.rangeStream(""))).rejects.toMatchObject({ code: "empty-key" });
    await expect(merged(kv.rangeStream("k/", { revision: 2 ** 40 }))).rejects.toMatchObject({
      code: "future-revision",
    });
    const abort = new AbortController();
    const reading = (async () => {
      for await (const _ of kv.rangeStream("k/", { prefix: true, signal: abort.signal })) {
        abort.abort();
      }
    })();
    await expect(reading).rejects.toMatchObject({ code: "cancelled" });
  });
});

test("only the last part has a header; an order other than the keys' is refused", async () => {
  await using store = await startStore();
  for (let i = 0; i < 5; i++) await store.local.put(`k${i}`, Buffer.alloc(200 * 1024));
  await using raw = new RawGrpc(store.clientUrls[0] as string);
  const path = "/etcdserverpb.KV/RangeStream";
  const whole = { key: Buffer.from("k"), rangeEnd: Buffer.from("l") };
  const { code, messages } = await raw.invoke(path, pb.RangeRequestSchema, whole);
  expect(code).toBe(0);
  const parts = messages.map((bytes) => fromBinary(pb.RangeStreamResponseSchema, bytes));
  expect(parts.length).toBeGreaterThan(1);
  const headers = parts.map(({ rangeResponse }) => rangeResponse?.header !== undefined);
  expect(headers).toEqual([...headers.slice(1).map(() => false), true]);
  expect(parts.at(-1)?.rangeResponse).toMatchObject({ count: 5n, more: false });
  const sorted = { ...whole, sortOrder: pb.RangeRequest_SortOrder.DESCEND };
  expect(await raw.invoke(path, pb.RangeRequestSchema, sorted)).toMatchObject({
    code: 12,
    message: "RangeStream does not support custom sort orders",
  });
});
