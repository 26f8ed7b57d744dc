import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { expect, it, onTestFinished } from "vitest";
import { limitConnections } from "./connection-limit.js";

it("counts the connections that it closes", async () => {
  const server = createServer();
  const counts: number[] = [];
  limitConnections(server, 1, { warn: (fields) => void counts.push(fields.closed) });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as AddressInfo;
  const clients = [1, 2, 3].map(() => connect(port, "127.0.0.1").on("error", () => {}));
  onTestFinished(() => {
    for (const client of clients) client.destroy();
    server.close();
  });
  await expect.poll(() => counts.reduce((a, b) => a + b, 0), { timeout: 10_000 }).toBe(2);
});
