import { once } from "node:events";
import { createServer, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, it, onTestFinished } from "vitest";
import type { Backend } from "../server/backend.js";
import { LeaderClient } from "./leader-client.js";

it("keeps its connections to a slow leader when callers give up", async () => {
  const held: ServerResponse[] = [];
  let connections = 0;
  const leader = createServer((_, response) => held.push(response));
  leader.on("connection", () => connections++);
  await once(leader.listen(0, "127.0.0.1"), "listening");
  const peerUrls = [`http://127.0.0.1:${(leader.address() as AddressInfo).port}`];
  const backend = {
    clusterId: 1n,
    limits: { requestTimeoutMs: 60_000 },
    leadership: { leader: 1, leaderSignal: new AbortController().signal },
    log: { members: () => [{ id: 1, context: Buffer.from(JSON.stringify({ peerUrls })) }] },
  };
  const client = new LeaderClient(backend as unknown as Backend, null);
  onTestFinished(() => {
    client.close();
    leader.close();
  });

  const callers = new AbortController();
  const calls = Array.from({ length: 100 }, () =>
    client.promote(2n, { signal: callers.signal }).catch((error) => error.code),
  );
  await expect.poll(() => held.length, { timeout: 20_000 }).toBe(16);
  callers.abort();
  expect(new Set(await Promise.all(calls))).toEqual(new Set(["cancelled"]));

  const later = client.promote(2n);
  for (const response of held.splice(0)) response.end("null");
  await expect.poll(() => held.length, { timeout: 20_000 }).toBe(1);
  held[0]!.end("null");
  await later;
  expect(connections).toBe(16);
});
