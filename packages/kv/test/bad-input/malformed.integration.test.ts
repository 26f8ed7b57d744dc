import { Buffer } from "node:buffer";
import { electionPb as election, lockPb as lock, rpcPb as pb } from "@flotilla/kv-client/internal";
import * as fc from "fast-check";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { type StoreMember, startProxy, startStore } from "../../src/index.js";
import { startCluster } from "../support/cluster.js";
import { framed, type RawAnswer, RawGrpc } from "../support/raw-grpc.js";

const services = [
  pb.KV,
  pb.Watch,
  pb.Lease,
  pb.Cluster,
  pb.Maintenance,
  pb.Auth,
  lock.Lock,
  election.Election,
];
const paths = services.flatMap(({ typeName, methods }) =>
  methods.map(({ name }) => `/${typeName}/${name}`),
);
/** Not even a message without fields can be this: any field could be skipped. */
const TRUNCATED = Buffer.of(0x80);
const RESOURCE_EXHAUSTED = 8;
const INTERNAL = 13;
/** The errors that the store returns on purpose. An exception in a handler has another text. */
const REFUSAL = /^(grpc: error unmarshalling message: |etcdserver: |election: |"leader" field)/;

/** A byte string that is no message of any kind, whatever its fields mean. */
const broken: fc.Arbitrary<Buffer> = fc.oneof(
  // A tag that does not end.
  fc.integer({ min: 1, max: 9 }).map((length) => Buffer.alloc(length, 0xff)),
  // A varint longer than ten bytes, of a field of its own.
  fc
    .integer({ min: 10, max: 20 })
    .map((length) => Buffer.from([0xf8, 0x06, ...Array<number>(length).fill(0xff)])),
  // A varint, fixed32 and fixed64 that end too soon.
  fc.constantFrom(
    Buffer.of(0xf8, 0x06, 0x80),
    Buffer.of(0xfd, 0x06, 1, 2),
    Buffer.of(0xf9, 0x06, 1),
  ),
  // A length beyond the end, up to the largest there is.
  fc.constantFrom(
    Buffer.of(0xfa, 0x06, 0x05, 1, 2),
    Buffer.of(0xfa, 0x06, 0xff, 0xff, 0xff, 0xff, 0x0f),
    Buffer.of(0xfa, 0x06, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x01),
  ),
  // The wire types that are none, and the field number that is none.
  fc.constantFrom(Buffer.of(0xfe, 0x06), Buffer.of(0xff, 0x06), Buffer.of(0x00, 0x00)),
  // A group that does not end, ends as another, or is nested without end.
  fc.constantFrom(
    Buffer.of(0xfb, 0x06),
    Buffer.of(0xfb, 0x06, 0xf4, 0x06),
    Buffer.alloc(20_000, Buffer.of(0xfb, 0x06)),
  ),
);

describe("malformed messages", () => {
  let store: StoreMember;
  let raw: RawGrpc;

  beforeAll(async () => {
    store = await startStore({ electionMs: 1000 });
    raw = new RawGrpc(store.clientUrls[0] as string);
  });
  afterAll(async () => {
    await raw[Symbol.asyncDispose]();
    await store.stop();
  });

  const endsIn = async (call: Promise<RawAnswer>): Promise<RawAnswer> => {
    let timer: NodeJS.Timeout | undefined;
    const late = new Promise<never>((_, reject) => {
      timer = setTimeout(() => reject(new Error("no answer")), 30_000);
    });
    try {
      return await Promise.race([call, late]);
    } finally {
      clearTimeout(timer);
    }
  };

  test.each(paths)("%s refuses what is no message", async (path) => {
    expect(await endsIn(raw.call(path, TRUNCATED))).toMatchObject({ code: INTERNAL });
    await fc.assert(
      fc.property(broken, async (bytes) => {
        const { code, message } = await endsIn(raw.call(path, bytes));
        expect(code).toBe(INTERNAL);
        expect(message).not.toBe("");
      }),
      { numRuns: 25 },
    );
  });

  test("bytes at random, and messages cut and changed, never take it down", async () => {
    const bytes = Buffer.from("0a016b12017a18052803300740016a", "hex");
    const changed = fc
      .tuple(fc.nat(bytes.length), fc.nat(bytes.length - 1), fc.nat(255))
      .map(([length, at, byte]) => {
        const copy = Buffer.from(bytes);
        copy[at] = byte;
        return copy.subarray(0, length);
      });
    const path = fc.constantFrom(...paths.filter((one) => mayRun(one)));
    await fc.assert(
      fc.property(
        path,
        fc.oneof(changed, fc.uint8Array({ maxLength: 64 })),
        async (at, message) => {
          const answer = await endsIn(raw.call(at, message));
          if (answer.code === 0) expect(answer.messages).not.toEqual([]);
          else expect(answer.message).toMatch(REFUSAL);
        },
      ),
      { numRuns: 600, seed: 1 },
    );
    await store.local.put("still", "there");
    expect((await store.local.get("still"))?.version).toBe(1);
  });

  test.each([
    ["a name that is no UTF-8", "/etcdserverpb.Auth/UserAdd", "0a02c328"],
    ["a URL that is no UTF-8", "/etcdserverpb.Cluster/MemberAdd", "0a02c328"],
    ["a key as a varint", "/etcdserverpb.KV/Range", "0801"],
    ["a limit as bytes", "/etcdserverpb.KV/Range", "0a016b1a0101"],
    ["an ID as fixed32", "/etcdserverpb.Lease/LeaseRevoke", "0d01000000"],
    [
      "transactions in each other 200 times",
      "/etcdserverpb.KV/Txn",
      nestedTxn(200).toString("hex"),
    ],
  ])("%s", async (_, path, hex) => {
    const { code } = await endsIn(raw.call(path, Buffer.from(hex, "hex")));
    // What the library of etcd's Go says of them, too.
    expect(code).toBe(INTERNAL);
  });

  test.each([
    ["a frame that says it is longer", Buffer.of(0, 0, 0, 0, 9, 1, 2)],
    ["a frame of 4 GiB", Buffer.of(0, 0xff, 0xff, 0xff, 0xff, 1), RESOURCE_EXHAUSTED],
    ["half a head", Buffer.of(0, 0, 0)],
    ["no frame", Buffer.alloc(0)],
    [
      "two messages of a call that has one",
      Buffer.concat([framed(Buffer.of(0x0a, 1, 97)), framed(Buffer.of(0x0a, 1, 97))]),
    ],
    ["a compressed frame without a compression", Buffer.of(1, 0, 0, 0, 1, 0)],
    ["a flag that is none", Buffer.of(7, 0, 0, 0, 1, 0)],
  ])("%s", async (_, body, code = INTERNAL) => {
    const answer = await endsIn(raw.send("/etcdserverpb.KV/Range", body));
    expect(answer).toMatchObject({ code, messages: [] });
    expect(await raw.call("/etcdserverpb.KV/Range", Buffer.of(0x0a, 1, 97))).toMatchObject({
      code: 0,
    });
  });
});

/** Random bytes shall not remove the member, nor wait for good as streams, locks and observers do. */
function mayRun(path: string): boolean {
  return !/Member(Add|Remove|Update|Promote)|Watch|KeepAlive|Observe|Lock\/|Campaign|AuthEnable/.test(
    path,
  );
}

function nestedTxn(depth: number): Buffer {
  let bytes: Buffer = Buffer.alloc(0);
  for (let level = 0; level < depth; level++) {
    const op = lengthPrefixed(0x22, bytes);
    bytes = lengthPrefixed(0x12, op);
  }
  return bytes;
}

function lengthPrefixed(tag: number, bytes: Buffer): Buffer {
  const length: number[] = [];
  let left = bytes.length;
  for (; left > 0x7f; left >>>= 7) length.push((left & 0x7f) | 0x80);
  return Buffer.concat([Buffer.from([tag, ...length, left]), bytes]);
}

test("a malformed path returns 404 on client, peer and proxy ports", async () => {
  await using cluster = await startCluster(1);
  await using proxy = await startProxy({ endpoints: cluster.endpoints });
  const [member] = cluster.members;
  for (const url of [proxy.url, ...cluster.endpoints, ...(member?.peerUrls ?? [])]) {
    for (const path of ["//", "//:x/"])
      expect(await fetch(url + path)).toMatchObject({ status: 404 });
  }
});
