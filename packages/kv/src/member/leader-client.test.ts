import { once } from "node:events";
import { createServer, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, it, onTestFinished } from "vitest";
import type { Backend } from "../server/backend.js";
import { LeaderClient } from "./leader-client.js";

/** A leader that holds each request, unless `answer` takes it. */
async function startLeader(answer?) {
  const held: ServerResponse[] = [];
  let connections = 0;
  const leader = createServer(answer ?? ((_, response) => held.push(response)));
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
  return { client, held, connections: () => connections };
}

it("keeps its connections to a slow leader when callers give up", async () => {
  const { client, held, connections } = await startLeader();
  const callers = new AbortController();
  const calls = Array.from({ length: 100 }, () =>
    client.promote(2n, { signal: callers.signal }).catch((error) => error.code),
  );
  await expect.poll(() => held.length, { timeout: 20_000 }).toBe(8);
  callers.abort();
  expect(new Set(await Promise.all(calls))).toEqual(new Set(["cancelled"]));

  const later = client.promote(2n);
  for (const response of held.splice(0)) response.end("null");
  await expect.poll(() => held.length, { timeout: 20_000 }).toBe(1);
  held[0]!.end("null");
  await later;
  expect(connections()).toBe(8);
});

function renewAll(client, ids) {
  return Promise.all(ids.map((id) => client.keepAlive(id).catch((error) => error.code)));
}

it("sends the renewals that wait for the leader in one later request", async () => {
  const answers = { "/leases/renew/1": "[10]", "/leases/renew/2,1,3": "[20,11,0]" };
  const { client } = await startLeader(({ url }, response) => response.end(answers[url] ?? "[]"));
  expect(await renewAll(client, [1n, 2n, 1n, 3n, 2n])).toEqual([10, 20, 11, "lease-not-found", 20]);
});

it("takes the late answer to an attempt that timed out", async () => {
  const { client, held } = await startLeader();
  const renewal = client.keepAlive(1n);
  await expect.poll(() => held.length).toBeGreaterThan(1);
  held[0].end("[10]");
  expect(await renewal).toBe(10);
});

it("renews a lease while other requests fill their connections", async () => {
  const { client } = await startLeader(({ url }, response) => {
    if (url === "/leases/renew/1") response.end("[10]");
  });
  for (let i = 0; i < 20; i++) client.promote(2n).catch(() => undefined);
  expect(await client.keepAlive(1n)).toBe(10);
});
