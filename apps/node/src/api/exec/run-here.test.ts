import { PassThrough } from "node:stream";
import { expect, it, onTestFinished, vi } from "vitest";
import { endWith } from "./run-here.js";

it.each([
  ["sends nothing more", 0, 1_000],
  ["is still sending", 1, 10_000],
])("keeps the connection of a client that %s for a bounded time", (_, bytes, lingerMs) => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const [socket, response] = [{ bytesRead: 7 }, new PassThrough()];
  const endless = { drop: () => new Promise(() => {}) };
  void endWith({ type: "end", code: 0 }, { request: { socket }, response }, endless);
  socket.bytesRead += bytes;
  vi.advanceTimersByTime(lingerMs - 1);
  expect(response.writableEnded).toBe(false);
  vi.advanceTimersByTime(1);
  expect(response.writableEnded).toBe(true);
});
