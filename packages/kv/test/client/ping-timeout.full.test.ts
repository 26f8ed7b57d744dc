import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { connect } from "../../src/client/index.js";

const EMPTY_SETTINGS = Buffer.from("000000040000000000", "hex");

/** Opens a call to a server that completes the handshake, and then answers nothing. */
async function callHungServer(pingTimeoutMs: number) {
  const server = createServer((socket) => socket.on("error", () => {}).write(EMPTY_SETTINGS));
  await once(server.listen(0, "127.0.0.1"), "listening");
  const endpoints = [`127.0.0.1:${(server.address() as AddressInfo).port}`];
  const kv = connect({ endpoints, timeoutMs: 120_000, pingTimeoutMs });
  const outcome = kv.put("a", "1").catch((error) => error.code);
  const [socket] = await once(server, "connection");
  socket.resume();
  onTestFinished(() => {
    socket.destroy();
    server.close();
    return kv.close();
  });
  return { outcome };
}

test("a connection is dropped only after its own ping timeout", async () => {
  const long = await callHungServer(100_000);
  // Both would end after the default of 2 s if the option were ignored, the first one first.
  const short = await callHungServer(3_000);
  const first = [long.outcome.then(() => "long"), short.outcome.then(() => "short")];
  expect(await Promise.race(first)).toBe("short");
  expect(await short.outcome).toBe("unavailable");
}, 60_000);

test.each([0, -1, Number.NaN, Infinity])("a ping timeout of %s is refused", (pingTimeoutMs) => {
  expect(() => connect({ endpoints: ["127.0.0.1:1"], pingTimeoutMs })).toThrow(/pingTimeoutMs/);
});
