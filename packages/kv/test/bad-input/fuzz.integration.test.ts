import { Buffer } from "node:buffer";
import { Duplex } from "node:stream";
import { setImmediate as nextTurn } from "node:timers/promises";
import { gzipSync } from "node:zlib";
import { KvError } from "@flotilla/kv-client";
import * as codec from "@flotilla/kv-client/internal";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { commandCodec } from "../../src/codec/command.js";
import { framed, MessageReader } from "../../src/server/grpc/messages.js";
import { CallError } from "../../src/server/grpc/status.js";
import { HpackDecoder } from "../../src/server/http2/hpack/decoder.js";
import { HpackError } from "../../src/server/http2/hpack/hpack-error.js";
import { KEEP_ALIVE } from "../../src/server/http2/keep-alive.js";
import { ErrorCode, FrameType, PREFACE } from "../../src/server/http2/protocol.js";
import { ServerConnection } from "../../src/server/http2/server-connection.js";
import { FLAG, FRAME, frame, headerBlock, request, setting } from "../support/http2-frames.js";
import { echo } from "../support/http2-server.js";

// For a long run: SEED=7 FUZZ_RUNS=200000 npx vitest run test/bad-input/fuzz.integration.test.ts
const SEED = Number(process.env["SEED"] ?? 1);
const RUNS = Number(process.env["FUZZ_RUNS"] ?? 1_000);
const OPTIONS = { seed: SEED, numRuns: RUNS };
const TIMEOUT = { timeout: 120_000 + 20 * RUNS };

const hex = (text: string): Buffer => Buffer.from(text, "hex");
const byte = fc.oneof(fc.nat(255), fc.constantFrom(0, 1, 0x7f, 0x80, 0xff));

/** Valid input with up to four bytes replaced, inserted or removed. */
function mutated(valid: fc.Arbitrary<Buffer>): fc.Arbitrary<Buffer> {
  const edit = fc.tuple(fc.nat(4_096), fc.nat(1), fc.array(byte, { maxLength: 1 }));
  return fc.tuple(valid, fc.array(edit, { maxLength: 4 })).map(([input, edits]) => {
    const bytes = [...input];
    for (const [at, removed, added] of edits)
      bytes.splice(at % (bytes.length + 1), removed, ...added);
    return Buffer.from(bytes);
  });
}

/** Returns the result, or the message of an expected error. Any other error fails the test. */
function outcome<T>(parse: () => T, isExpected: (error: unknown) => boolean): T | string {
  try {
    return parse();
  } catch (error) {
    if (!isExpected(error)) throw error;
    return (error as Error).message;
  }
}

/** Surrounds input with bytes that a parser must not read. */
const padded = (bytes: Buffer, fill: number): Buffer =>
  Buffer.concat([Buffer.alloc(8, fill), bytes, Buffer.alloc(8, fill)]);

function pieces(bytes: Buffer, size: number): Buffer[] {
  const count = Math.ceil(bytes.length / size);
  return Array.from({ length: count }, (_, n) => bytes.subarray(n * size, (n + 1) * size));
}

// RFC 7541 C.3 and C.4: indexed, literal and Huffman-coded fields. Then table size updates.
const headerBlocks = fc.constantFrom(
  hex("828684410f7777772e6578616d706c652e636f6d"),
  hex("828684418cf1e3c2e5f23a6ba0ab90f4ff"),
  hex("828684be5886a8eb10649cbf"),
  hex("828785bf408825a849e95ba97d7f8925a849e95bb8e8b4bf"),
  hex("203fe11f828684"),
  headerBlock({ ":method": "POST", ":scheme": "http", ":path": "/", "content-length": "3" }),
);

test("HPACK throws only its own error and stays within the block", TIMEOUT, async () => {
  const decodeAll = (blocks: readonly Buffer[], fill: number): string[] | string =>
    outcome(
      () => {
        const decoder = new HpackDecoder();
        const fields: string[] = [];
        for (const block of blocks) {
          decoder.decode(padded(block, fill), 8, 8 + block.length, ({ name, value }) => {
            fields.push(`${name}: ${value}`);
          });
        }
        return fields;
      },
      (error) => error instanceof HpackError,
    );
  const blocks = fc.array(fc.oneof(headerBlocks, mutated(headerBlocks)), { maxLength: 4 });
  await fc.assert(
    fc.property(blocks, (input) => {
      expect(decodeAll(input, 0)).toEqual(decodeAll(input, 0xff));
    }),
    OPTIONS,
  );
});

const streamId = fc.constantFrom(1, 1, 3, 3, 5, 0, 2);
const uint32 = fc.constantFrom("00000000", "00000008", "00010000", "7fffffff").map(hex);
const payload = fc.uint8Array({ maxLength: 12 });
const anyFrame = fc.oneof(
  fc.tuple(streamId, fc.constantFrom(4, 5, 0)).map(([id, flags]) => request(id, "/", flags)),
  ...(
    [
      [FRAME.headers, fc.constantFrom(0, 4, 5, 0x0c, 0x24), streamId, mutated(headerBlocks)],
      [FRAME.continuation, fc.constantFrom(0, 4), streamId, headerBlocks],
      [FRAME.data, fc.constantFrom(0, 1, 8, 9), streamId, payload],
      [FRAME.reset, fc.constant(0), streamId, uint32],
      [FRAME.windowUpdate, fc.constant(0), streamId, uint32],
      [
        FRAME.settings,
        fc.constant(0),
        fc.constant(0),
        fc.tuple(fc.nat(7), fc.nat()).map((pair) => setting(...pair)),
      ],
    ] as const
  ).map(([type, flags, id, body]) =>
    fc.tuple<[number, number, Uint8Array]>(flags, id, body).map((rest) => frame(type, ...rest)),
  ),
  fc.tuple(fc.nat(11), byte, streamId, payload).map((parts) => frame(...parts)),
);

/** Feeds a connection and closes it. Returns its frames and the memory that it still accounts for. */
async function exchange(chunks: readonly Buffer[]): Promise<{ sent: Buffer; keptBytes: number }> {
  const sent: Buffer[] = [];
  const kept = { bytes: 0 };
  const socket = new Duplex({
    read: () => {},
    write: (chunk: Buffer, _encoding, done) => {
      sent.push(chunk);
      done();
    },
  });
  await new Promise<void>((onClosed, reject) => {
    const options = { kept, keepAlive: KEEP_ALIVE, maxConcurrentStreams: 2, onStream: echo };
    const connection = new ServerConnection(socket, { ...options, onClosed });
    for (const chunk of chunks) socket.push(chunk);
    nextTurn()
      .then(() => nextTurn())
      .then(() => connection.destroy(), reject);
  });
  return { sent: Buffer.concat(sent), keptBytes: kept.bytes };
}

test("HTTP/2 never fails internally, writes whole frames and leaks nothing", TIMEOUT, async () => {
  const opening = [PREFACE, frame(FRAME.settings, 0, 0, hex("")), request(1, "/", FLAG.endHeaders)];
  const frames = fc.array(anyFrame, { maxLength: 6 }).map((list) => Buffer.concat(list));
  const codes = new Set<number>();
  await fc.assert(
    fc.property(
      fc.oneof(frames, mutated(frames)),
      fc.integer({ min: 1, max: 200 }),
      async (input, size) => {
        const { sent, keptBytes } = await exchange([...opening, ...pieces(input, size)]);
        expect(keptBytes).toBe(0);
        let at = 0;
        for (; at < sent.length; at += 9 + sent.readUIntBE(at, 3)) {
          if (sent[at + 3] === FrameType.GoAway) codes.add(sent.readUInt32BE(at + 13));
        }
        expect(at).toBe(sent.length);
        expect(codes.has(ErrorCode.InternalError)).toBe(false);
      },
    ),
    OPTIONS,
  );
  // The inputs reach the frame, stream and header layers.
  const { ProtocolError, FrameSizeError, FlowControlError, CompressionError } = ErrorCode;
  expect([...codes]).toEqual(
    expect.arrayContaining([ProtocolError, FrameSizeError, FlowControlError, CompressionError]),
  );
});

test("gRPC messages do not depend on how the stream is split", TIMEOUT, async () => {
  const read = (chunks: readonly Buffer[]): string[] | string =>
    outcome(
      () => {
        const reader = new MessageReader(64, true);
        const messages: string[] = [];
        for (const chunk of chunks) {
          reader.push(chunk);
          for (let next = reader.next(); next !== null; next = reader.next()) {
            expect(next.length).toBeLessThanOrEqual(64);
            messages.push(next.toString("hex"));
          }
        }
        return messages;
      },
      (error) => error instanceof CallError,
    );
  const zipped = (bytes: number): Buffer => framed(gzipSync(Buffer.alloc(bytes))).fill(1, 0, 1);
  const message = fc.constantFrom(framed(hex("")), framed(hex("0a016b")), zipped(64), zipped(65));
  const stream = fc.array(message, { maxLength: 3 }).map((list) => Buffer.concat(list));
  await fc.assert(
    fc.property(mutated(stream), fc.integer({ min: 1, max: 20 }), (input, size) => {
      expect(read(pieces(input, size))).toEqual(read([input]));
    }),
    OPTIONS,
  );
});

/** Protobuf of any shape: small field numbers, every wire type, and nested messages. */
const { message: protobuf } = fc.letrec<{ message: Buffer; field: Buffer }>((tie) => {
  const tagged = (wire: number, body: fc.Arbitrary<Buffer>): fc.Arbitrary<Buffer> =>
    fc
      .tuple(fc.integer({ min: 1, max: 13 }), body)
      .map(([field, bytes]) => Buffer.concat([Buffer.of((field << 3) | wire), bytes]));
  const varint = fc.constantFrom("00", "01", "03", "ff01", "ffffffffffffffffff01").map(hex);
  const sized = (bytes: Buffer): Buffer =>
    Buffer.concat([Buffer.of(bytes.length | 0x80, bytes.length >> 7), bytes]);
  return {
    message: fc.array(tie("field"), { maxLength: 3 }).map((fields) => Buffer.concat(fields)),
    field: fc.oneof(
      { maxDepth: 4 },
      { weight: 3, arbitrary: tagged(0, varint) },
      { weight: 5, arbitrary: tagged(2, tie("message").map(sized)) },
      {
        weight: 1,
        arbitrary: fc.oneof(tagged(1, fc.constant(Buffer.alloc(8))), tagged(5, uint32)),
      },
    ),
  };
});

test("protobuf decoders throw only KvError and stay within the message", TIMEOUT, async () => {
  const decoders = Object.entries(codec)
    .filter(([name]) => /^read.*(Request|Response|Id)$/.test(name))
    .map(([, read]) => read as (reader: codec.Reader) => unknown);
  expect(decoders.length).toBeGreaterThan(12);
  await fc.assert(
    fc.property(fc.oneof(protobuf, mutated(protobuf)), (input) => {
      const decodeAll = (fill: number): unknown[] =>
        decoders.map((read) =>
          outcome(
            () => read(new codec.Reader(padded(input, fill), 8, 8 + input.length)),
            KvError.is,
          ),
        );
      expect(decodeAll(0)).toEqual(decodeAll(0xff));
      outcome(() => commandCodec.decode(input), KvError.is);
    }),
    OPTIONS,
  );
});
