import { Buffer } from "node:buffer";
import { once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { expect, it, onTestFinished, vi } from "vitest";
import { GrpcChannel } from "./grpc-channel.js";

it("dials again if an attempt to connect neither succeeds nor fails", async () => {
  const sockets: Socket[] = [];
  const server = createServer((socket) => sockets.push(socket.on("error", () => {})));
  await once(server.listen(0, "127.0.0.1"), "listening");
  const channel = new GrpcChannel(`127.0.0.1:${(server.address() as AddressInfo).port}`);
  let now = 0;
  const clock = vi.spyOn(performance, "now").mockImplementation(() => now);
  onTestFinished(() => {
    clock.mockRestore();
    channel.close();
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  const attempts = async () => {
    const call = channel.unary("/etcdserverpb.KV/Range", Buffer.alloc(0), { timeoutMs: 50 });
    await expect(call).rejects.toMatchObject({ endpointDown: true });
    return sockets.length;
  };
  await expect.poll(attempts, { timeout: 20_000 }).toBe(1);
  expect(await attempts()).toBe(1);
  now = 6_000;
  await expect.poll(attempts, { timeout: 20_000 }).toBe(2);
});
