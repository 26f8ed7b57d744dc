import { afterEach, beforeEach, expect, it, onTestFinished, vi } from "vitest";
import { SuccessorPorts } from "./successor-ports.js";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

function startSuccessor(former: number[], present: number[], isHealthy = true) {
  const events = [];
  const onChange = vi.fn(() => () => undefined);
  const ports = new SuccessorPorts({
    supervisor: { list: () => [], onChange },
    formerPorts: () => former,
    presentPorts: async () => present,
    isHealthy: () => isHealthy,
    waitMs: 30_000,
    onChange: () => events.push("listens"),
  });
  onTestFinished(() => ports[Symbol.dispose]());
  ports.onStillUnhealthy(() => events.push("unhealthy"));
  const become = (active: string) => onChange.mock.calls[0][0]({ name: "web", active });
  become("active");
  return { events, become, isAwaited: () => ports.areAwaited("web") };
}

it.each([
  { former: [80], present: [80], ms: 0 },
  { former: [80], present: [8080], ms: 0 },
  { former: [80, 41_234], present: [80], ms: 0 },
  { former: [80, 9090], present: [9090], ms: 5_000 },
  { former: [80], present: [41_234], ms: 30_000 },
  { former: [50_051], present: [], ms: 30_000 },
])("waits $ms ms for $former if it finds $present", async ({ former, present, ms }) => {
  const { isAwaited, events } = startSuccessor(former, present);
  if (ms > 0) await vi.advanceTimersByTimeAsync(ms - 1);
  expect(isAwaited()).toBe(true);
  await vi.advanceTimersByTimeAsync(1);
  expect([isAwaited(), events]).toEqual([false, ["listens"]]);
});

it("does not wait for a unit that replaces no listener", () => {
  expect(startSuccessor([], []).isAwaited()).toBe(false);
});

it("reports a successor that stays unhealthy, unless it has stopped", async () => {
  const [running, stopped] = [1, 2].map(() => startSuccessor([80], [80], false));
  await vi.advanceTimersByTimeAsync(1_000);
  stopped.become("failed");
  await vi.advanceTimersByTimeAsync(5_000);
  expect([running.events, stopped.events]).toEqual([["listens", "unhealthy"], ["listens"]]);
});
