import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { waitFor } from "./wait-for.js";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** Waits for a condition that holds from `readyMs` on, and returns the time of each attempt. */
async function attemptsUntil(readyMs: number, options = {}): Promise<number[]> {
  const start = performance.now();
  const times = [];
  const isReady = () => {
    times.push(performance.now() - start);
    return times.at(-1) >= readyMs;
  };
  await Promise.all([waitFor("the time", isReady, options), vi.runAllTimersAsync()]);
  return times;
}

it.each([120, 480, 1_000, 3_333, 7_000, 50_000])("ends soon after %i ms", async (readyMs) => {
  const lateMs = (await attemptsUntil(readyMs)).at(-1) - readyMs;
  expect(lateMs).toBeLessThanOrEqual(Math.max(50, readyMs / 10));
  expect(lateMs).toBeLessThanOrEqual(500);
});

it("backs off in a long wait, unless it has an interval", async () => {
  expect((await attemptsUntil(10_000)).length).toBeLessThan(50);
  expect(await attemptsUntil(10_000, { intervalMs: 50 })).toHaveLength(201);
});
