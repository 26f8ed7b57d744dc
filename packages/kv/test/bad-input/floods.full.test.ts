import { Buffer } from "node:buffer";
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { create, toBinary } from "@bufbuild/protobuf";
import { rpcPb as pb } from "@flotilla/kv-client/internal";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { connect as connectStore, type KeyValueClient } from "../../src/client/index.js";
import { type StoreMember, startStore } from "../../src/index.js";
import { framed } from "../../src/server/grpc/messages.js";
import { ErrorCode } from "../../src/server/http2/protocol.js";
import { FrameClient } from "../support/frame-client.js";
import {
  FLAG,
  FRAME,
  frame,
  headerBlock,
  RawConnection,
  request,
  SETTING_WINDOW,
  setting,
} from "../support/http2-frames.js";
import { RawGrpc } from "../support/raw-grpc.js";

/** Maximum memory growth of a member during a flood. All floods use far less. */
const GROWTH_MAX_BYTES = 128 * 1024 * 1024;
const RANGE = "/etcdserverpb.KV/Range";
const WATCH = "/etcdserverpb.Watch/Watch";
/** Bytes that are sent with one write. */
const NONE = Buffer.alloc(0);
const repeated = (count: number, bytes: Uint8Array): Buffer =>
  Buffer.concat(Array.from({ length: count }, () => bytes));
/** A framed range of one key, and a framed watch of it. */
const RANGE_BODY = Buffer.from("00000000030a016b", "hex");
const WATCH_BODY = Buffer.from("00000000050a030a016b", "hex");

describe("floods", () => {
  let member: StoreMember;
  let client: KeyValueClient;
  let url: string;
  const connections: { destroy(): void }[] = [];

  beforeEach(async () => {
    member = await startStore();
    url = member.clientUrls[0] as string;
    // Attacker, member and client share this process, and on a busy machine that is slow.
    client = connectStore({ endpoints: [url], timeoutMs: 30_000 });
    await client.put("k", Buffer.alloc(64 * 1024));
  });
  afterEach(async () => {
    for (const connection of connections.splice(0)) connection.destroy();
    await client.close();
    await member.stop();
  });

  const open = async (settings?: Uint8Array): Promise<RawConnection> => {
    const connection = await RawConnection.open(url, settings);
    connections.push(connection);
    return connection;
  };

  /** While `attack` runs and after it, another client is served and memory stays within its bound. */
  const expectServiceDuring = async (attack: () => Promise<void>): Promise<void> => {
    globalThis.gc?.();
    const before = process.memoryUsage().rss;
    let over = false;
    const attacking = attack().finally(() => {
      over = true;
    });
    do {
      expect(await client.get("k")).not.toBeNull();
      await sleep(10);
    } while (!over);
    await attacking;
    await client.put("k", "after");
    expect(process.memoryUsage().rss - before).toBeLessThan(GROWTH_MAX_BYTES);
  };

  test("SETTINGS", async () => {
    const bytes = repeated(200, frame(FRAME.settings, 0, 0, setting(SETTING_WINDOW, 65_535)));
    const connection = await open();
    await expectServiceDuring(async () => await connection.flood(() => bytes, 500));
    await expect.poll(() => connection.closed).toBe(true);
  });

  test("PING", async () => {
    const connection = await open();
    const bytes = repeated(200, frame(FRAME.ping, 0, 0, Buffer.alloc(8)));
    await expectServiceDuring(async () => await connection.flood(() => bytes, 500));
    await expect.poll(() => connection.closed).toBe(true);
  });

  test("streams reset as soon as they are opened", async () => {
    const connection = await open();
    await expectServiceDuring(async () => {
      await connection.flood((round) => {
        const streams = Array.from({ length: 100 }, (_, i) => 2 * (round * 100 + i) + 1);
        return Buffer.concat(
          streams.flatMap((id) => [
            request(id, RANGE),
            frame(FRAME.reset, 0, id, Buffer.of(0, 0, 0, 8)),
          ]),
        );
      }, 200);
    });
    await expect.poll(() => connection.closed).toBe(true);
  });

  test("CONTINUATION without an end", async () => {
    const connection = await open();
    const more = frame(FRAME.continuation, 0, 1, headerBlock({ x: "y".repeat(100) }));
    connection.socket.write(request(1, RANGE, 0));
    await expectServiceDuring(async () => await connection.flood(() => repeated(100, more), 500));
    await expect.poll(() => connection.closed).toBe(true);
  });

  test("DATA without data", async () => {
    const connection = await open();
    connection.socket.write(request(1, RANGE));
    const bytes = repeated(500, frame(FRAME.data, 0, 1, NONE));
    await expectServiceDuring(async () => await connection.flood(() => bytes, 300));
    await expect.poll(() => connection.closed).toBe(true);
  });

  test.each([
    // A message of 2 MiB, whose end does not come, and one that is all there.
    ["whole", "0000200000"],
    ["ended", "0000180000"],
  ])("requests that are never %s", async (_, head) => {
    using sender = await FrameClient.open(url);
    const part = repeated(96, frame(FRAME.data, 0, 1, Buffer.alloc(16_384)));
    const prefix = Buffer.from(head, "hex");
    const { socket } = sender.connection;
    let refused = 0;
    for (let id = 1; id < 400 && refused === 0; id += 2) {
      for (let at = 5; at < part.length; at += 9 + 16_384) part.writeUInt32BE(id, at);
      socket.write(request(id, RANGE));
      socket.write(frame(FRAME.data, 0, id, prefix));
      if (!socket.write(Buffer.from(part))) await once(socket, "drain");
      const last = sender.frames.findLast(({ type }) => type === FRAME.reset);
      refused = last?.payload.readUInt32BE(0) ?? 0;
    }
    expect(refused).toBe(ErrorCode.EnhanceYourCalm);
    expect(await client.get("k")).not.toBeNull();
  });

  test("a message in pieces of one byte", async () => {
    const connection = await open();
    connection.socket.write(request(1, RANGE));
    connection.socket.write(frame(FRAME.data, 0, 1, Buffer.from("0000200000", "hex")));
    const bytes = repeated(10_000, frame(FRAME.data, 0, 1, Buffer.of(0)));
    await expectServiceDuring(async () => await connection.flood(() => bytes, 200));
    expect(connection.closed).toBe(false);
  });

  test("a window of zero, and many calls whose answers are not taken", async () => {
    const connection = await open(setting(SETTING_WINDOW, 0));
    await expectServiceDuring(async () => {
      await connection.flood(
        (round) =>
          Buffer.concat([
            request(2 * round + 1, RANGE),
            frame(FRAME.data, FLAG.endStream, 2 * round + 1, RANGE_BODY),
          ]),
        500,
      );
    });
  });

  test("watches whose events are not taken", async () => {
    const connection = await open(setting(SETTING_WINDOW, 0));
    for (let id = 1; id < 200; id += 2) {
      connection.socket.write(request(id, WATCH));
      connection.socket.write(frame(FRAME.data, 0, id, WATCH_BODY));
    }
    await expectServiceDuring(async () => {
      for (let i = 0; i < 100; i++) await client.put("k", Buffer.alloc(64 * 1024));
    });
  });

  test("watches whose keys fill the memory", async () => {
    await using raw = new RawGrpc(url);
    const headers = { ":method": "POST", ":path": WATCH, "content-type": "application/grpc" };
    const stream = raw.session.request(headers).on("error", () => {});
    const closed = new Promise((resolve) => stream.resume().once("close", resolve));
    const value = { key: Buffer.alloc(2 ** 20, "k") };
    const message = create(pb.WatchRequestSchema, {
      requestUnion: { case: "createRequest", value },
    });
    const bytes = framed(toBinary(pb.WatchRequestSchema, message));
    for (let i = 0; i < 200 && !stream.destroyed; i++) {
      const taken = new Promise((resolve) => stream.write(bytes, resolve));
      await Promise.race([taken, closed]);
    }
    await closed;
    expect(stream.rstCode).toBe(ErrorCode.EnhanceYourCalm);
    expect(await client.get("k")).not.toBeNull();
  });

  test.each([
    ["/v3/watch", '{"create_request":{"key":"aw=="}}', 1000],
    ["/v3/lease/keepalive", '{"ID":"1"}', 4000],
  ])("a body without an end for %s, whose answers are not taken", async (path, document, times) => {
    const { hostname, port } = new URL(url);
    const socket = connect(Number(port), hostname);
    connections.push(socket);
    socket.on("error", () => {});
    await once(socket, "connect");
    socket.write(`POST ${path} HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n`);
    const body = document.repeat(1000);
    const chunk = `${body.length.toString(16)}\r\n${body}\r\n`;
    let isTaken = true;
    await expectServiceDuring(async () => {
      for (let i = 0; i < times && isTaken; i++) {
        if (socket.write(chunk)) continue;
        const drained = new Promise<true>((resolve) => socket.once("drain", () => resolve(true)));
        isTaken = await Promise.race([drained, sleep(1000, false)]);
      }
    });
    expect(isTaken).toBe(false);
  });

  test("headers that trickle, and prefaces that do not come", async () => {
    const { hostname, port } = new URL(url);
    const sockets = await Promise.all(
      Array.from({ length: 200 }, async (): Promise<Socket> => {
        const socket = connect(Number(port), hostname);
        connections.push(socket);
        socket.on("error", () => {});
        await once(socket, "connect");
        return socket;
      }),
    );
    await expectServiceDuring(async () => {
      for (const byte of "PRI * HT") {
        for (const socket of sockets) socket.write(byte);
        await sleep(5);
      }
    });
  });

  test("bytes that are no HTTP/2 after its preface", async () => {
    await expectServiceDuring(async () => {
      for (let i = 0; i < 20; i++) {
        const connection = await open();
        await connection.flood(() => Buffer.alloc(16 * 1024, i), 20);
      }
    });
  });
});

describe("half-open TLS handshakes", () => {
  test("others are served meanwhile", async () => {
    await using member = await startStore({
      clientTls: "auto",
      listenClientUrls: ["https://127.0.0.1:0", "http://127.0.0.1:0"],
    });
    const [secure, plain] = member.clientUrls as [string, string];
    const { hostname, port } = new URL(secure);
    const sockets = await Promise.all(
      Array.from({ length: 200 }, async () => {
        const socket = connect(Number(port), hostname);
        socket.on("error", () => {});
        await once(socket, "connect");
        // The head of a ClientHello, and no more.
        socket.write(Buffer.of(0x16, 3, 1, 2, 0, 1, 0, 1, 0xfc));
        return socket;
      }),
    );
    await using client = connectStore({ endpoints: [plain] });
    await client.put("k", "v");
    expect((await client.get("k"))?.version).toBe(1);
    for (const socket of sockets) socket.destroy();
  });
});
