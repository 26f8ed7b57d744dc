import { once } from "node:events";
import { request, type ServerResponse } from "node:http";
import { type AddressInfo, connect, createServer } from "node:net";
import { createClient } from "@flotilla/client";
import {
  Connection,
  HEARTBEAT_MS,
  QueueTicket,
  readText,
  SILENCE_MS,
} from "@flotilla/client/internal";
import { beforeEach, expect, it, onTestFinished, vi } from "vitest";
import { serve } from "../../test/support/serve.js";
import { sendJson } from "./http-errors.js";
import { Router } from "./router.js";

beforeEach(() => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "setInterval", "clearInterval"] });
  return () => vi.useRealTimers();
});

/** A node whose requests take until the test answers them, behind a relay that can fall silent. */
async function slowNode({ hasHeartbeats = true } = {}) {
  const calls: { url: string; response: ServerResponse; answer: (body: unknown) => void }[] = [];
  const router = new Router().mount("/flotilla", ({ request: { url = "" }, response }) => {
    calls.push({ url, response, answer: (body) => sendJson(response, 200, body) });
  });
  const { port } = (await serve(router)).address;

  const cuts: (() => void)[] = [];
  let heartbeats = 0;
  const relay = createServer((near) => {
    const far = connect(port, "127.0.0.1");
    for (const socket of [near, far]) socket.on("error", () => undefined);
    onTestFinished(() => void near.destroy());
    near.pipe(far);
    far.on("data", (data) => {
      const parts = String(data).split("HTTP/1.1 102 Processing\r\n\r\n");
      near.write(hasHeartbeats ? data : parts.join(""));
      heartbeats += parts.length - 1;
    });
    cuts.push(() => far.removeAllListeners("data"));
  });
  await once(relay.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void relay.close());

  const endpoints = [`http://127.0.0.1:${(relay.address() as AddressInfo).port}`];
  return {
    api: createClient({ endpoints }),
    port,
    calls,
    cutPower: () => cuts.map((cut) => cut()),
    untilHeartbeats: (count: number) => until(() => heartbeats >= count),
  };
}

/** Waits for a condition without moving the clock, and lets the client read what has arrived. */
async function until(isMet: () => boolean): Promise<void> {
  while (!isMet()) await new Promise(setImmediate);
  await new Promise(setImmediate);
  await new Promise(setImmediate);
}

it.each([
  { node: "sends heartbeats", hasHeartbeats: true },
  { node: "sends none, like 0.7.0", hasHeartbeats: false },
])("waits for minutes for a node that $node", async ({ hasHeartbeats }) => {
  const node = await slowNode({ hasHeartbeats });
  const checked = node.api.deployments.checkImages("shop");
  for (let count = 1; count <= 40; count++) {
    await node.untilHeartbeats(count);
    vi.advanceTimersByTime(HEARTBEAT_MS);
  }
  node.calls[0]?.answer([]);
  expect(await checked).toEqual([]);
  expect(node.calls).toHaveLength(1);
});

it.each([
  { read: "the writes to uploads", ms: 120_000, send: (api) => api.volumes.uploadWrites({}) },
  { read: "the access log", ms: 15_000, send: (api) => api.ingress.logs({}) },
  { read: "the history of usage", ms: 10_000, send: (api) => api.history({}) },
])("waits for $read as long as the node waits for a machine", async ({ ms, send }) => {
  const node = await slowNode();
  const result = send(node.api);
  await until(() => node.calls.length === 1);
  for (let waitedMs = 0; waitedMs <= ms; waitedMs += HEARTBEAT_MS) {
    vi.advanceTimersByTime(HEARTBEAT_MS);
    // Only a long request gets heartbeats.
    await (ms > SILENCE_MS ? node.untilHeartbeats(waitedMs / HEARTBEAT_MS + 1) : until(() => true));
  }
  node.calls[0]?.answer([]);
  expect(await result).toEqual([]);
});

it.each([
  { request: "a check of images", send: (api) => api.deployments.checkImages("shop") },
  {
    request: "a deployment, with the same ID,",
    send: (api) => new QueueTicket(api, "shop").submit({ request: { action: "restart" } }),
  },
])("repeats $request after its connection has fallen silent", async ({ send }) => {
  const node = await slowNode();
  const result = send(node.api);
  await node.untilHeartbeats(1);
  node.cutPower();
  vi.advanceTimersByTime(SILENCE_MS);

  await until(() => node.calls.length === 2);
  expect(node.calls[1]?.url).toBe(node.calls[0]?.url);
  node.calls[1]?.answer("the real result");
  expect(await result).toBe("the real result");
});

it("waits for a download whose first byte is late", async () => {
  const node = await slowNode();
  const endpoints = [`http://127.0.0.1:${node.port}`];
  const dump = { method: "GET", path: "/flotilla/v1/backup-dumps/db", timeoutMs: 600_000 };
  const text = new Connection({ endpoints }).open(dump).then(readText);
  await until(() => node.calls.length === 1);

  // Node sends these headers only with the first byte of the body.
  const response = node.calls[0]?.response.writeHead(200);
  for (let waitedMs = 0; waitedMs <= 2 * SILENCE_MS; waitedMs += HEARTBEAT_MS) {
    vi.advanceTimersByTime(HEARTBEAT_MS);
    await until(() => true);
  }
  response?.end("the dump");
  expect(await text).toBe("the dump");
});

it("does not repeat a change that has no ID", async () => {
  const node = await slowNode();
  const rollback = node.api.projects.rollback("shop");
  await node.untilHeartbeats(1);
  node.cutPower();
  vi.advanceTimersByTime(SILENCE_MS);
  await expect(rollback).rejects.toMatchObject({ code: "uncertain", reason: "connection-lost" });
  expect(node.calls).toHaveLength(1);
});

it("sends no heartbeat to a client or a proxy that has not asked for it", async () => {
  const { port, calls } = await slowNode();
  const statuses: number[] = [];
  const sent = request({ host: "127.0.0.1", port, path: "/flotilla/v1/backups", agent: false });
  sent.on("information", ({ statusCode }) => statuses.push(statusCode)).end();
  await until(() => calls.length === 1);
  vi.advanceTimersByTime(SILENCE_MS);
  calls[0]?.answer([]);
  const [response] = await once(sent, "response");
  expect([...statuses, response.resume().statusCode]).toEqual([200]);
});
