import pino from "pino";
import { expect, it, onTestFinished } from "vitest";
import { PassLoop } from "./pass-loop.js";

const log = pino({ level: "silent" });

function loop(pass: () => Promise<void>): PassLoop {
  const made = new PassLoop({ task: "work", pass, intervalMs: 1_000_000, log });
  onTestFinished(() => made[Symbol.asyncDispose]());
  return made;
}

it("runs one pass at a time and coalesces wake-ups into one more", async () => {
  let passes = 0;
  let atOnce = 0;
  let most = 0;
  let release = (): void => {};
  const woken = loop(async () => {
    passes++;
    most = Math.max(most, ++atOnce);
    await new Promise<void>((resolve) => {
      release = resolve;
    });
    atOnce--;
  });
  woken.wake();
  woken.wake();
  woken.wake();
  expect(passes).toBe(1);
  release();
  await expect.poll(() => passes).toBe(2);
  release();
  await woken[Symbol.asyncDispose]();
  woken.wake();
  expect([passes, most]).toEqual([2, 1]);
});

it("goes on after a pass that failed", async () => {
  let passes = 0;
  const woken = loop(async () => {
    passes++;
    if (passes === 1) throw new Error("once");
  });
  woken.wake();
  await new Promise((resolve) => setImmediate(resolve));
  expect(passes).toBe(1);
  woken.wake();
  await expect.poll(() => passes).toBe(2);
});

it("a paced loop pauses in a burst of costly passes, and loses no wake", async () => {
  const passes = [];
  const pass = async () => {
    await Promise.resolve();
    const start = performance.now();
    while (performance.now() < start + 150);
    if (passes.push({ start, end: performance.now() }) < 6) paced.wake();
  };
  await using paced = new PassLoop({ task: "work", pass, intervalMs: 1_000_000, log, paced: true });
  paced.wake();
  await expect.poll(() => passes.length, { timeout: 10_000 }).toBe(6);
  expect(passes[5].start - passes[4].end).toBeGreaterThan(150);
});
