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

it.each([30, 33, 200])("probes all of %i machines at about eight a second", async (count) => {
  const { probed } = monitorOf(count);
  await vi.advanceTimersByTimeAsync(600_000);
  expect(probed.length / 600).toBeGreaterThan(7);
  expect(probed.length / 600).toBeLessThan(8.5);
  expect(new Set(probed).size).toBe(count);
});

it("probes a cluster of 30 in one batch", async () => {
  const { probed } = monitorOf(29);
  await vi.advanceTimersByTimeAsync(500);
  expect(probed).toHaveLength(29);
  await vi.advanceTimersByTimeAsync(3_900);
  expect(probed).toHaveLength(29);
});

it.each([
  [4, 2_010],
  [29, 5_510],
  [33, 6_010],
])("notices the death and the return of one of %i machines within %i ms", async (count, ms) => {
  const { monitor, dead, probed } = monitorOf(count);
  // The worst time to die is just after a probe.
  await vi.advanceTimersByTimeAsync(500);
  dead.add(probed[0]);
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
