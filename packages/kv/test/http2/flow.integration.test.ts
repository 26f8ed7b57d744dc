import { Buffer } from "node:buffer";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { type ClientHttp2Session, connect, type IncomingHttpHeaders } from "node:http2";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { ErrorCode } from "../../src/server/http2/protocol.js";
import type { ServerStream } from "../../src/server/http2/server-stream.js";
import { FrameClient } from "../support/frame-client.js";
import { FLAG, FRAME, frame, request, SETTING_WINDOW, setting } from "../support/http2-frames.js";
import { echo, HEADERS, serveHttp2, TRAILERS } from "../support/http2-server.js";

const BOTH = FLAG.endHeaders | FLAG.endStream;

interface Answer {
  readonly headers: IncomingHttpHeaders;
  readonly trailers: IncomingHttpHeaders;
  readonly body: Buffer;
}

async function post(
  session: ClientHttp2Session,
  body: Uint8Array,
  headers: Record<string, string> = {},
): Promise<Answer> {
  const stream = session.request({ ":method": "POST", ":path": "/", ...headers });
  const chunks: Buffer[] = [];
  let got: IncomingHttpHeaders = {};
  let trailers: IncomingHttpHeaders = {};
  stream.on("response", (given) => {
    got = given;
  });
  stream.on("trailers", (given) => {
    trailers = given;
  });
  stream.on("data", (chunk: Buffer) => chunks.push(chunk));
  stream.end(body);
  await once(stream, "close");
  return { headers: got, trailers, body: Buffer.concat(chunks) };
}

test.each([1, 1_000, 65_535, 4 * 1024 * 1024])(
  "bodies of any size come whole and apart, with a window of %i bytes",
  async (initialWindowSize) => {
    await using server = await serveHttp2(echo);
    const session = connect(server.url, { settings: { initialWindowSize } });
    const sizes =
      initialWindowSize === 1 ? [0, 1, 300] : [0, 1, 16_384, 16_385, 300_000, 3_000_000];
    await Promise.all(
      sizes.map(async (size) => {
        const body = randomBytes(size);
        const answer = await post(session, body);
        expect(answer.headers[":status"]).toBe(200);
        expect(answer.trailers).toMatchObject({ "x-done": "yes" });
        expect(answer.body.equals(body), `${size} bytes`).toBe(true);
      }),
    );
    session.destroy();
  },
);

test("headers come as they were sent, whatever the client's table holds", async () => {
  let seen: (string | undefined)[] = [];
  const names = ["x-a", "x-b", "x-c", "user-agent"];
  await using server = await serveHttp2((stream) => {
    seen = names.map((name) => stream.headers.get(name));
    stream.respondOnly(HEADERS);
  });
  const session = connect(server.url);
  const value = fc.string({
    unit: fc.integer({ min: 33, max: 126 }).map((c) => String.fromCharCode(c)),
  });
  await fc.assert(
    fc.property(fc.tuple(value, value, value, value), async (values) => {
      const headers = Object.fromEntries(names.map((name, i) => [name, values[i] ?? ""]));
      await post(session, Buffer.alloc(0), headers);
      expect(seen).toEqual(values);
    }),
    { numRuns: 200 },
  );
  session.destroy();
});

test("a stream that exceeds its flow-control window is reset", async () => {
  await using server = await serveHttp2((stream) => {
    stream.handler = { data() {}, ended() {}, drained() {}, closed() {} };
  });
  using client = await FrameClient.open(server.url);
  client.send(request(1, "/"));
  for (let i = 0; i < 17; i++) client.send(frame(FRAME.data, 0, 1, Buffer.alloc(16_384)));
  const reset = await client.first(({ type }) => type === FRAME.reset);
  expect(reset?.payload.readUInt32BE(0)).toBe(ErrorCode.FlowControlError);
});

test("streams share the connection's window by turns", async () => {
  await using server = await serveHttp2((stream) => {
    stream.handler = { data() {}, ended() {}, drained() {}, closed() {} };
    stream.respond(HEADERS);
    stream.write(Buffer.alloc(100_000));
    stream.end(TRAILERS);
  });
  using client = await FrameClient.open(server.url, setting(SETTING_WINDOW, 1_000_000));
  client.send(request(1, "/", BOTH), request(3, "/", BOTH), request(5, "/", BOTH));
  const received = (id: number): number => {
    const data = client.frames.filter(({ type, stream }) => type === FRAME.data && stream === id);
    return data.reduce((bytes, { payload }) => bytes + payload.length, 0);
  };
  const total = (): number => received(1) + received(3) + received(5);
  await client.first(() => total() === 65_535);
  for (let i = 1; i <= 3; i++) {
    const more = Buffer.alloc(4);
    more.writeUInt32BE(10_000);
    client.send(frame(FRAME.windowUpdate, 0, 0, more));
    await client.first(() => total() === 65_535 + i * 10_000);
  }
  expect([received(1), received(3), received(5)]).toEqual([75_535, 10_000, 10_000]);
});

test("a window reduced by SETTINGS is respected", async () => {
  const streams: ServerStream[] = [];
  await using server = await serveHttp2((stream) => {
    stream.handler = { data() {}, ended() {}, drained() {}, closed() {} };
    stream.respond(HEADERS);
    streams.push(stream);
  });
  using client = await FrameClient.open(server.url);
  client.send(request(1, "/"), frame(FRAME.settings, 0, 0, setting(SETTING_WINDOW, 0)));
  await client.first(({ type, flags }) => type === FRAME.settings && flags === FLAG.ack);
  await client.first(
    () =>
      client.frames.filter(({ type, flags }) => type === FRAME.settings && flags === 1).length ===
      2,
  );
  streams[0]?.write(Buffer.from("late"));
  client.send(frame(FRAME.ping, 0, 0, Buffer.alloc(8)));
  await client.first(({ type }) => type === FRAME.ping);
  expect(client.frames.some(({ type }) => type === FRAME.data)).toBe(false);
  client.send(frame(FRAME.settings, 0, 0, setting(SETTING_WINDOW, 4)));
  expect((await client.first(({ type }) => type === FRAME.data))?.payload.toString()).toBe("late");
});

test("a connection that is closed answers what it has begun, and nothing new", async () => {
  const streams: ServerStream[] = [];
  await using server = await serveHttp2((stream) => {
    stream.handler = { data() {}, ended() {}, drained() {}, closed() {} };
    streams.push(stream);
  });
  using client = await FrameClient.open(server.url);
  client.send(request(1, "/", BOTH), frame(FRAME.ping, 0, 0, Buffer.alloc(8)));
  await client.first(({ type }) => type === FRAME.ping);
  for (const connection of server.connections) connection.close();
  const goAway = await client.first(({ type }) => type === 7);
  expect([goAway?.payload.readUInt32BE(0), goAway?.payload.readUInt32BE(4)]).toEqual([1, 0]);
  client.send(request(3, "/"), frame(FRAME.data, FLAG.endStream, 3, Buffer.from("a")));
  client.send(frame(FRAME.settings, 0, 0, Buffer.alloc(0)));
  await client.first(
    () =>
      client.frames.filter(({ type, flags }) => type === FRAME.settings && flags === 1).length ===
      2,
  );
  expect(streams.length).toBe(1);
  streams[0]?.answer(HEADERS, Buffer.from("done"), TRAILERS);
  await client.first(() => false);
  expect(client.frames.find(({ type }) => type === FRAME.data)?.payload.toString()).toBe("done");
});

test("more streams than are allowed are refused, so that they can be repeated", async () => {
  await using server = await serveHttp2((stream) => {
    stream.handler = { data() {}, ended() {}, drained() {}, closed() {} };
  }, 2);
  using client = await FrameClient.open(server.url);
  client.send(request(1, "/"), request(3, "/"), request(5, "/"));
  const reset = await client.first(({ type }) => type === FRAME.reset);
  expect([reset?.stream, reset?.payload.readUInt32BE(0)]).toEqual([5, ErrorCode.RefusedStream]);
});

test("random frames in random chunks do not affect other connections", async () => {
  await using server = await serveHttp2(echo);
  const session = connect(server.url);
  const anything = fc
    .tuple(
      fc.integer({ min: 0, max: 10 }),
      fc.integer({ min: 0, max: 255 }),
      fc.integer({ min: 0, max: 5 }),
      fc.uint8Array({ maxLength: 40 }),
    )
    .map((of) => frame(...of));
  const sensible = fc
    .tuple(fc.constantFrom(1, 3, 5, 7), fc.constantFrom(FLAG.endHeaders, BOTH))
    .map(([id, flags]) => request(id, "/", flags));
  await fc.assert(
    fc.property(
      fc.array(fc.oneof(anything, sensible, sensible), { maxLength: 30 }),
      fc.integer({ min: 1, max: 100 }),
      async (frames, size) => {
        using client = await FrameClient.open(server.url);
        const bytes = Buffer.concat(frames);
        for (let at = 0; at < bytes.length; at += size) client.send(bytes.subarray(at, at + size));
        expect((await post(session, Buffer.from("still"))).body.toString()).toBe("still");
      },
    ),
    { numRuns: 300 },
  );
  session.destroy();
});

test("a connection that keeps the server busy lets others have their turn", async () => {
  const served: (string | undefined)[] = [];
  await using server = await serveHttp2((stream) => {
    served.push(stream.headers.get(":path"));
    const end = performance.now() + 1;
    while (performance.now() < end);
    stream.respondOnly(HEADERS);
  });
  using busy = await FrameClient.open(server.url);
  using other = await FrameClient.open(server.url);
  const ids = Array.from({ length: 500 }, (_, n) => 2 * n + 1);
  busy.send(...ids.map((id) => request(id, "/busy")));
  other.send(request(1, "/other"));
  await busy.first(({ stream }) => stream === ids.at(-1));
  expect(served).toHaveLength(501);
  expect(served.indexOf("/other")).toBeLessThan(250);
});
