import { Buffer } from "node:buffer";
import { expect, test, vi } from "vitest";
import { startStore } from "../../src/index.js";
import { FrameClient } from "../support/frame-client.js";
import { FLAG, FRAME, frame, request } from "../support/http2-frames.js";
import { serveHttp2 } from "../support/http2-server.js";

const RANGE_BODY = Buffer.from("00000000030a016b", "hex");
const WATCH_BODY = Buffer.from("00000000050a030a016b", "hex");
const GOAWAY = 7;
const cancel = (id: number): Buffer => frame(FRAME.reset, 0, id, Buffer.of(0, 0, 0, 8));
const streamIds = (count: number): number[] => Array.from({ length: count }, (_, n) => 2 * n + 3);

/** Resolves to true once the server has read everything before, or to false if it disconnects. */
async function isConnected(client: FrameClient): Promise<boolean> {
  client.frames.length = 0;
  client.send(frame(FRAME.ping, 0, 0, Buffer.alloc(8)));
  const answer = await client.first(({ type }) => type === FRAME.ping || type === GOAWAY);
  return answer?.type === FRAME.ping;
}

test("a watch survives 1,500 calls that timed out while the server stalled", async () => {
  await using store = await startStore();
  using client = await FrameClient.open(store.clientUrls[0] ?? "");
  client.send(request(1, "/etcdserverpb.Watch/Watch"), frame(FRAME.data, 0, 1, WATCH_BODY));
  await client.first(({ type, stream }) => type === FRAME.data && stream === 1);

  // A server that resumes finds the calls and their cancellations together in its socket.
  const calls = streamIds(1_500).flatMap((id) => [
    request(id, "/etcdserverpb.KV/Range"),
    frame(FRAME.data, FLAG.endStream, id, RANGE_BODY),
  ]);
  client.send(...calls, ...streamIds(1_500).map(cancel));
  expect(await isConnected(client)).toBe(true);

  await store.local.put("k", "after the stall");
  const event = await client.first(({ payload }) => payload.includes("after the stall"));
  expect(event?.stream).toBe(1);
});

test("calls that time out after waiting never count as a reset flood", async () => {
  await using server = await serveHttp2(() => {});
  using client = await FrameClient.open(server.url);
  const ids = streamIds(12_000);
  client.send(...ids.map((id) => request(id, "/")));
  expect(await isConnected(client)).toBe(true);
  using _clock = vi.spyOn(performance, "now").mockReturnValue(performance.now() + 1_000);
  client.send(...ids.map(cancel));
  expect(await isConnected(client)).toBe(true);
});
