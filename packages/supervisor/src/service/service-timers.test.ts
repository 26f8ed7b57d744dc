import { expect, it } from "vitest";
import { ServiceTimers } from "./service-timers.js";

it.each([
  ["a watchdog elapses on time", "watchdog", 0, [1_000]],
  [
    "a watchdog waits once for the pings that a stall has delayed",
    "watchdog",
    5_000,
    [1_000, 1_000],
  ],
  ["other timers do not wait", "state", 5_000, [1_000]],
])("%s", (_, timer, lateMs, expected) => {
  let now = 0;
  const waits: number[] = [];
  const due: (() => void)[] = [];
  const setTimer = (ms, run) => {
    waits.push(ms);
    due.push(run);
    return () => {};
  };
  const elapsed: string[] = [];
  new ServiceTimers({ steady: () => now, setTimer }, (name) => elapsed.push(name)).set(
    timer,
    1_000,
  );
  for (const run of due) {
    now += 1_000 + lateMs;
    run();
  }
  expect([waits, elapsed]).toEqual([expected, [timer]]);
});
