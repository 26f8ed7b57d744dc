import { spawn } from "node:child_process";
import { once } from "node:events";
import { connect, createServer } from "node:net";
import { canCreateNetworks } from "@flotilla/test-support";
import { expect, it, onTestFinished } from "vitest";
import { drainConnections } from "./drain-connections.js";
import { acceptedConnections, hasClients } from "./tcp-sockets.js";

it.each([
  [0, 1_000],
  [2_000, 2_500],
  [60_000, 5_000],
])("with connections for %d ms, drains for %d ms", async (busyMs, expectedMs) => {
  let nowMs = 0;
  await drainConnections(
    {
      accepted: async () => Math.min(nowMs, busyMs),
      hasClients: async () => false,
      isReplaced: () => true,
    },
    async (ms) => (nowMs += ms),
  );
  expect(nowMs).toBe(expectedMs);
});

it.each([
  { replicaMs: 0, clientMs: 0, expectedMs: 0 },
  { replicaMs: 200, clientMs: 0, expectedMs: 200 },
  { replicaMs: 0, clientMs: 300, expectedMs: 300 },
  { replicaMs: 0, clientMs: 60_000, expectedMs: 1_000 },
])("drains the last replica only for its clients: %o", async (row) => {
  let nowMs = 0;
  await drainConnections(
    {
      accepted: async () => 0,
      hasClients: async () => nowMs < row.clientMs,
      isReplaced: () => nowMs < row.replicaMs,
    },
    async (ms) => (nowMs += ms),
  );
  expect(nowMs).toBe(row.expectedMs);
});

it.skipIf(!canCreateNetworks())("sees a client until its connection is closed", async () => {
  const script = `
    const server = net.createServer(() => console.log()).listen(80, () => console.log());
    process.stdin.once("data", () => {
      const client = net.connect(80, "127.0.0.1");
      process.stdin.once("data", () => client.resetAndDestroy());
    });
    process.on("uncaughtException", () => console.log());`;
  const shell = 'ip link set lo up; exec "$0" -e "$1"';
  const child = spawn("unshare", ["--net", "sh", "-c", shell, process.execPath, script]);
  onTestFinished(() => void child.kill());
  const seen = [];
  for (let step = 0; step < 3; step++) {
    await once(child.stdout, "data");
    seen.push(await hasClients(child.pid));
    child.stdin.write("\n");
  }
  expect(seen).toEqual([false, true, false]);
});

it("counts accepted connections", async () => {
  const server = createServer((socket) => socket.destroy());
  await once(server.listen(0, "127.0.0.1"), "listening");
  const before = await acceptedConnections(process.pid);
  await once(connect(server.address().port, "127.0.0.1").resume(), "close");
  server.close();
  expect(await acceptedConnections(process.pid)).toBeGreaterThan(before);
});
