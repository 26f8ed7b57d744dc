import { spawnSync } from "node:child_process";
import { once } from "node:events";
import { connect, createServer } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, it, onTestFinished } from "vitest";
import { finishRequests, isServing } from "./requests-in-progress.js";
import { listeningPorts } from "./tcp-sockets.js";

const canEnter = spawnSync("nsenter", [`-t${process.pid}`, "-n", "ss", "-V"]).status === 0;

async function openConnection() {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address();
  const client = connect(port, "127.0.0.1").resume();
  const [accepted] = await once(server, "connection");
  onTestFinished(() => {
    client.end();
    server.close();
  });
  return { port, client, accepted };
}

it.runIf(canEnter)("waits for the answer to a query, and not for its connection", async () => {
  const { port, client, accepted } = await openConnection();
  client.write("query");
  await once(accepted, "data");
  const finished = finishRequests({ pid: process.pid, ports: [port], ingressPorts: [] });
  expect(await Promise.race([finished, sleep(500, "waiting")])).toBe("waiting");

  accepted.write("answer");
  await finished;
  expect(accepted.readyState).toBe("open");
});

it("does not count a listener that only its own container can reach", async () => {
  const { port } = await openConnection();
  expect(await listeningPorts(process.pid)).not.toContain(port);
  expect(await listeningPorts(process.pid, { withLoopback: true })).toContain(port);
});

it.each([
  ["an idle WebSocket", {}, 0],
  ["a connection without a request", { receivedBytes: 0, sentBytes: 0 }, 0],
  ["a request without a response", { sentBytes: 0 }, 15],
  ["an upload after 100 Continue", { sentBytes: 25 }, 15],
  ["a second request", { sinceReceivedMs: 1_000 }, 5],
  ["a stream", { sinceSentMs: 900 }, 5],
  ["a download to a slow client", { queuedBytes: 9_000 }, 5],
])("limits the wait for %s", (_, counters, seconds) => {
  const traffic = { receivedBytes: 300, sentBytes: 200, queuedBytes: 0 };
  const connection = { ...traffic, sinceReceivedMs: 4_000, sinceSentMs: 4_000, ...counters };
  const waits = Array.from({ length: 60 }, (_, second) => isServing(connection, second * 1_000));
  expect(waits.indexOf(false)).toBe(seconds);
});
