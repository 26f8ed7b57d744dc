import { pino } from "pino";
import { expect, it, onTestFinished, vi } from "vitest";
import { SettlingLoop } from "./settling-loop.js";

it("repeats a pass that fails or has work left, and then rests", async () => {
  vi.useFakeTimers();
  onTestFinished(() => vi.useRealTimers());
  const pass = vi
    .fn()
    .mockRejectedValueOnce(new Error("disk full"))
    .mockResolvedValueOnce("repeat")
    .mockResolvedValue("settled");
  const log = pino({ enabled: false });
  await using loop = new SettlingLoop({ task: "work", pass, intervalMs: 1_000, log });

  loop.wake();
  await vi.advanceTimersByTimeAsync(2_000);
  expect(pass).toHaveBeenCalledTimes(3);
  await vi.advanceTimersByTimeAsync(30_000);
  expect(pass).toHaveBeenCalledTimes(3);
});
