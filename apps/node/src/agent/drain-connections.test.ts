import { once } from "node:events";
import { connect, createServer } from "node:net";
import { expect, it } from "vitest";
import { acceptedConnections, drainConnections } from "./drain-connections.js";

it.each([
  [0, 1_000],
  [2_000, 2_500],
  [60_000, 5_000],
])("with connections for %d ms, drains for %d ms", async (busyMs, expectedMs) => {
  let nowMs = 0;
  await drainConnections(
    async () => Math.min(nowMs, busyMs),
    async (ms) => (nowMs += ms),
  );
  expect(nowMs).toBe(expectedMs);
});

it("counts accepted connections", async () => {
  const server = createServer((socket) => socket.destroy());
  await once(server.listen(0, "127.0.0.1"), "listening");
  const before = await acceptedConnections(process.pid);
  await once(connect(server.address().port, "127.0.0.1").resume(), "close");
  server.close();
  expect(await acceptedConnections(process.pid)).toBeGreaterThan(before);
});
