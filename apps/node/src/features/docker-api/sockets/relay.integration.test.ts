import { createHash, randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, rmSync, statSync } from "node:fs";
import { connect, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { buffer, text } from "node:stream/consumers";
import { expect, it, onTestFinished } from "vitest";
import { ContainerSocket } from "./container-socket.js";
import { CONNECTIONS_MAX } from "./files.js";

const hash = (bytes) => createHash("sha256").update(bytes).digest("hex");

/** Starts a relay. `serve` gets the daemon's side of each connection, once `listen` was called. */
async function relay(serve) {
  const directory = mkdtempSync(join(tmpdir(), "flotilla-relay-"));
  const accepted = new Set();
  const server = createServer({ allowHalfOpen: true }, (peer) => {
    accepted.add(peer.on("error", () => {}));
    serve(peer);
  });
  const closeAllConnections = () => {
    for (const peer of accepted) peer.destroy();
  };
  const socket = new ContainerSocket(directory, Object.assign(server, { closeAllConnections }));
  onTestFinished(() => {
    socket.close();
    rmSync(directory, { recursive: true, force: true });
  });
  await socket.startRelay(new AbortController().signal);
  const dial = () => connect({ path: socket.source, allowHalfOpen: true });
  return { socket, dial };
}

it("passes large streams both ways at once, and the end of each", async () => {
  const { socket, dial } = await relay((peer) => peer.pipe(peer));
  await socket.listen();
  expect(statSync(socket.source).mode & 0o777).toBe(0o666);

  const streams = [1, 3_000_000, 20_000_000].map(async (size) => {
    const sent = randomBytes(size);
    expect(hash(await buffer(dial().end(sent)))).toBe(hash(sent));
  });
  await Promise.all(streams);
});

it("lets a client wait for the daemon", async () => {
  const { socket, dial } = await relay((peer) => peer.pipe(peer));
  const client = dial().end("early");
  await once(client, "finish");
  await socket.listen();
  expect(await text(client)).toBe("early");
});

it("delivers a refusal to a client that is still sending", async () => {
  const { socket, dial } = await relay((peer) => peer.end("refused", () => peer.destroy()));
  await socket.listen();
  // The client reads first, because its own failed write would discard the answer.
  const client = dial().on("error", () => {});
  client.write(Buffer.alloc(100_000));
  expect(String((await once(client, "data"))[0])).toBe("refused");
});

it("closes the daemon's side when a client has gone, and serves others beside a slow one", async () => {
  const closed = [];
  const { socket, dial } = await relay((peer) => {
    closed.push(new Promise((resolve) => peer.once("close", resolve)));
    peer.once("data", (size) => peer.end(Buffer.alloc(Number(size))));
  });
  await socket.listen();
  const slow = dial();
  slow.write("50000000");
  await once(slow, "readable");
  expect(await buffer(dial().end("5"))).toHaveLength(5);

  slow.destroy();
  await Promise.all(closed);
});

it("refuses connections beyond its limit, and accepts again afterwards", async () => {
  const { socket, dial } = await relay((peer) => peer.resume().on("end", peer.end).write("hi"));
  await socket.listen();
  const clients = [];
  while (clients.length < CONNECTIONS_MAX) {
    const batch = Array.from({ length: 64 }, dial);
    clients.push(...batch);
    await Promise.all(batch.map((client) => once(client, "data")));
  }
  expect(await text(dial())).toBe("");

  for (const client of clients) client.destroy();
  await expect.poll(() => text(dial().end()).catch(() => "")).toBe("hi");
});

it("exits once its socket is removed", async () => {
  const { socket, dial } = await relay((peer) => peer.write("hi"));
  await socket.listen();
  const client = dial();
  await once(client, "data");
  rmSync(socket.source);
  expect(await text(client)).toBe("");
});

it("says why it cannot start", async () => {
  const { socket } = await relay(() => {});
  await expect(socket.startRelay(new AbortController().signal)).rejects.toThrow(
    "its relay failed: cannot bind docker.sock: Address already in use",
  );
});
