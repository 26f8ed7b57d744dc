import pino from "pino";
import { describe, expect, it, onTestFinished, vi } from "vitest";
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

describe("a loop that may rest", () => {
  /** Has an interval of 2 s, and has made its first pass. */
  async function resting() {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    const listeners = new Set();
    const source = {
      onChange(listener) {
        listeners.add(listener);
        return () => listeners.delete(listener);
      },
      change() {
        for (const listener of listeners) listener();
      },
    };
    const work = { isIdle: true, pass: vi.fn(async () => {}) };
    const rest = { when: () => work.isIdle, until: [source] };
    const made = new PassLoop({ task: "work", pass: work.pass, intervalMs: 2_000, log, rest });
    onTestFinished(() => made[Symbol.asyncDispose]());
    await vi.advanceTimersByTimeAsync(2_000);

    async function passesIn(ms) {
      work.pass.mockClear();
      await vi.advanceTimersByTimeAsync(ms);
      return work.pass.mock.calls.length;
    }
    return { loop: made, source, listeners, work, passesIn };
  }

  it("makes one pass a minute", async () => {
    const { passesIn } = await resting();
    expect(await passesIn(600_000)).toBe(10);
  });

  it("makes the next periodic pass after a change, and goes on while it has work", async () => {
    const { source, work, passesIn } = await resting();
    source.change();
    expect(await passesIn(2_000)).toBe(1);
    expect(await passesIn(10_000)).toBe(0);

    work.isIdle = false;
    source.change();
    expect(await passesIn(10_000)).toBe(5);
  });

  it("makes one periodic pass after a wake", async () => {
    const { loop, passesIn } = await resting();
    loop.wake();
    expect(await passesIn(10_000)).toBe(1);
  });

  it("does not miss a change during a pass", async () => {
    const { source, work, passesIn } = await resting();
    work.pass.mockImplementationOnce(async () => source.change());
    source.change();
    expect(await passesIn(10_000)).toBe(2);
  });

  it("retries a failed pass at its usual interval", async () => {
    const { work, passesIn } = await resting();
    work.pass.mockRejectedValue(new Error("again"));
    await passesIn(60_000);
    expect(await passesIn(10_000)).toBe(5);
  });

  it("leaves no timer or listener behind", async () => {
    const { loop, listeners } = await resting();
    await loop[Symbol.asyncDispose]();
    loop.resume();
    expect([vi.getTimerCount(), listeners.size]).toEqual([0, 0]);
  });
});
