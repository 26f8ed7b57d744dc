import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { PeerMonitor } from "./peer-monitor.js";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** Monitors the machines m0, m1 and so on. Those in `dead` let their probes time out. */
function monitorOf(count) {
  const targets = new Map(Array.from({ length: count }, (_, i) => [`m${i}`, `m${i}`]));
  const dead = new Set();
  const probed = [];
  async function probe(machine, timeoutMs) {
    probed.push(machine);
    if (!dead.has(machine)) return true;
    return new Promise((resolve) => setTimeout(resolve, timeoutMs, false));
  }
  const monitor = new PeerMonitor({ targets: () => targets, probe, onChange() {} });
  return { monitor, targets, dead, probed };
}

it.each([30, 200])("probes all of %i machines with eight probes a second", async (count) => {
  const { probed } = monitorOf(count);
  await vi.advanceTimersByTimeAsync(30_000);
  expect(probed).toHaveLength(8 * 30);
  expect(new Set(probed).size).toBe(count);
});

it.each([
  [4, 2_010],
  [29, 5_510],
])("notices the death and the return of one of %i machines within %i ms", async (count, ms) => {
  const { monitor, dead } = monitorOf(count);
  dead.add(`m${count - 1}`);
  await vi.advanceTimersByTimeAsync(ms);
  expect(monitor.unreachable).toEqual(dead);

  dead.clear();
  await vi.advanceTimersByTimeAsync(ms);
  expect(monitor.unreachable.size).toBe(0);
});

it("tolerates two lost probes", async () => {
  const { monitor, dead } = monitorOf(1);
  dead.add("m0");
  await vi.advanceTimersByTimeAsync(1_200);
  dead.clear();
  await vi.advanceTimersByTimeAsync(400);
  expect(monitor.unreachable.size).toBe(0);
});

it("forgets a machine that runs no container any more, and stops its timer", async () => {
  const { monitor, targets, dead } = monitorOf(1);
  dead.add("m0");
  await vi.advanceTimersByTimeAsync(2_700);
  targets.clear();
  monitor.refresh();
  await vi.advanceTimersByTimeAsync(2_000);
  expect([monitor.unreachable.size, vi.getTimerCount()]).toEqual([0, 0]);
});
